package node

// MaxPatience is [UsualQuorumTimeout], for the command of the releases 0.5.0 to 0.7.0.
//
// Deprecated: Use UsualQuorumTimeout.
const MaxPatience = UsualQuorumTimeout
