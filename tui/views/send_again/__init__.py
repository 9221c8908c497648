"""The form in which a record is sent again: it holds the record, marks what differs, and says who sees it twice."""
