"""The Mirror screen: MirrorMaker's lag and failover readiness."""
