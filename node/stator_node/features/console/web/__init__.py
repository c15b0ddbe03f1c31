"""What all pages share: who may ask, sessions, and how a view is called and rendered."""
