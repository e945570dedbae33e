"""The runs that answer questions about consumer groups, such as how long a rolling restart stops consumption."""
