"""The quorum of controllers."""
