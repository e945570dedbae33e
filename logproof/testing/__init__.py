"""What tests of other projects use: assertions about specs, and the fixtures and machines that check their own code."""
