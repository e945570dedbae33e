"""The settings that a test gives to `start_cluster`. Each is followed, or can't change a run, or is refused.

definitions     the names, types and defaults of Apache Kafka
given           reads dicts and files, and checks each value against its definition
fields          the field of the model that follows a setting
unfollowed      the values that all other settings may have
topics, clients, times     what the settings make of these parts of a system
configured      puts them together
"""
