"""Checks of the reference log on a disk that crashes, fails or is damaged at any point."""
