"""The fixture `crashing_disk`: every crash of a short program that uses files."""
