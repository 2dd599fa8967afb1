/**
 * A deterministic simulator. It runs members on virtual disks, networks and clocks, injects random faults from a seed,
 * and shrinks failing runs.
 *
 * ```ts
 * const plan = drawPlan(subject, seed) // nodes, operations and faults
 * const outcome = simulate(subject, plan) // the same plan gives the same run, on every platform
 * // if outcome.violation is set:
 * const small = shrink(subject, plan, outcome.violation.invariant)
 * writeArtefact({ plan: small.plan, violation: small.outcome.violation, trace: small.outcome.trace.hash })
 * ```
 *
 * `describeProtocol` turns a protocol class into a `Subject`, the system under test.
 *
 * @module
 */
export type { ParticipantEnvironment, Responds } from '../participant/index.ts'
export { agreement, consensusInvariants, integrity, validity } from '../simulator/described/consensus-invariants.ts'
export { describeProtocol } from '../simulator/described/describe-protocol.ts'
export { jsonCodec, jsonCommand, jsonOf } from '../simulator/described/json-codec.ts'
export type { ParticipantNode } from '../simulator/described/participant-node.ts'
export type { ProtocolDescription } from '../simulator/described/protocol-description.ts'
export { raftInvariants, type RaftView } from '../simulator/described/raft-invariants.ts'
export type { ClientRequest } from '../simulator/described/requests.ts'
export type { Outcome } from '../simulator/outcome.ts'
export { ArtefactUnreadable, readArtefact, writeArtefact, type Artefact } from '../simulator/plan/artefact.ts'
export type { Json, Plan } from '../simulator/plan/plan.ts'
export { shrink, sizeOf, type ShrinkOptions, type Shrunk } from '../simulator/plan/shrink.ts'
export { simulate, type RunOptions } from '../simulator/run.ts'
export type { SimulatedNode } from '../simulator/simulated-node.ts'
export { storyOf } from '../simulator/story.ts'
export type { Subject } from '../simulator/subject.ts'
export { drawPlan, type SwarmOptions } from '../simulator/swarm.ts'
export { firstDifference, type TraceStep } from '../simulator/trace.ts'
export { VirtualSignatures } from '../simulator/virtual/virtual-signatures.ts'
export { World, type WorldOptions } from '../simulator/world.ts'
