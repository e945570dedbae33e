"""ISR replication under a KRaft controller, with messages and eligible leader replicas (KIP-966)."""
