"""The screen that checks readiness for a migration to KRaft or an upgrade."""
