"""The training engine and the embedded model server of Warpsmith."""
