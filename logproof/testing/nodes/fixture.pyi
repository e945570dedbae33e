from logproof.systems.nodes.fixture import Nodes as Nodes
