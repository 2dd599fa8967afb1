/**
 * Clusters of members on virtual machines, for tests of a state machine or a protocol.
 *
 * @module
 */
export { MemberWorld } from './member-world.ts'
export type { EngineParts } from './member-world.ts'
export { TallyMachine, tallyOperation } from './tally-machine.ts'
export type { TallyContext } from './tally-machine.ts'
export { TallyWorld } from './tally-world.ts'
export { findNonce } from './virtual-mining.ts'
