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
export type { ParticipantEnvironment } from '../participant/index.ts'
export type { ByzantineFaults } from '../simulator/described/byzantine.ts'
export type { OutcomeCounts } from '../simulator/clients.ts'
export { agreement, consensusInvariants, integrity, validity } from '../simulator/described/consensus-invariants.ts'
export { describeProtocol } from '../simulator/described/describe-protocol.ts'
export { jsonCodec, jsonCommand, jsonOf } from '../simulator/described/json-codec.ts'
export type { Decision, Input, ParticipantNode } from '../simulator/described/participant-node.ts'
export type { Bottleneck } from '../simulator/plan/bottlenecks.ts'
export type { Duration } from '../simulator/plan/draws.ts'
export type { Fault, FaultName, FaultType, PartitionShape } from '../simulator/plan/faults.ts'
export { ArtefactUnreadable, readArtefact, writeArtefact } from '../simulator/plan/artefact.ts'
export type { Artefact } from '../simulator/plan/artefact.ts'
export type { AdminOperation, ClientOperation, Json, Plan } from '../simulator/plan/plan.ts'
export { shrink, sizeOf, type ShrinkOptions, type Shrunk } from '../simulator/plan/shrink.ts'
export { raftInvariants, type RaftView } from '../simulator/described/raft-invariants.ts'
export type { ClientRequest, Requests } from '../simulator/described/requests.ts'
export type { Outcome, Violation } from '../simulator/outcome.ts'
export { simulate, type RunOptions } from '../simulator/run.ts'
export type { SimulatedNode } from '../simulator/simulated-node.ts'
export { storyOf } from '../simulator/story.ts'
export type { Answer, Figure, Situation, SubjectRun } from '../simulator/subject-run.ts'
export type { Administration, AdministrationContext, RunContext, Subject } from '../simulator/subject.ts'
export { drawPlan, type SwarmOptions } from '../simulator/swarm.ts'
export { firstDifference, Trace, type TraceStep } from '../simulator/trace.ts'
export { virtualDigests } from '../simulator/virtual/virtual-digests.ts'
export type { DiskFaults, DiskOperation } from '../simulator/virtual/disk-conditions.ts'
export { VirtualDisk } from '../simulator/virtual/virtual-disk.ts'
export type { Deviation } from '../simulator/virtual/virtual-link.ts'
export { VirtualNode } from '../simulator/virtual/virtual-node.ts'
export { VirtualSignatures } from '../simulator/virtual/virtual-signatures.ts'
export { World, type WorldOptions } from '../simulator/world.ts'

// These two types are not deprecated. An environment that was built for an earlier release has no `respond` method.
// The versions in `legacy` make that method optional, so that such a program still compiles.
export type { ProtocolDescription, Responds } from './legacy/adapters/protocol-description.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/simulator.ts'
