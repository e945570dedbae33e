"""Small specs of groups, each about one idea."""
