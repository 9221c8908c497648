"""The screen that finds unused topics, topics that do not shrink, and skewed partitions."""
