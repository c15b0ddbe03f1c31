"""What a process counts: the meters on the path of items, and how their counts travel."""
