/**
 * A deterministic simulator. It runs nodes on virtual disks, networks and clocks, injects random faults that are
 * generated from a seed, and shrinks a failing run to a small one.
 *
 * @module
 */
export { checkTitle, declareCheck, type Check, type CheckContext } from './check.ts'
export { agreement, consensusInvariants, integrity, validity } from './described/consensus-invariants.ts'
export { describeProtocol, descriptionOf } from './described/describe-protocol.ts'
export { drawInput, invariantsOf } from './described/protocol-description.ts'
export type { AnyDescription, ProtocolDescription } from './described/protocol-description.ts'
export { raftInvariants } from './described/raft-invariants.ts'
export { anomalyText, checkRequestId, type ClientRequest } from './described/requests.ts'
export type { OutcomeCounts } from './clients.ts'
export { InvariantWatcher } from './invariant-watcher.ts'
export { bottlenecksAmong, drawBottlenecks } from './plan/bottlenecks.ts'
export type { Bottleneck } from './plan/bottlenecks.ts'
export { between, chance, Draws, pick, shuffled, within } from './plan/draws.ts'
export type { Duration } from './plan/draws.ts'
export {
  bottleneckText,
  contestsText,
  counted,
  deviationText,
  durationText,
  adminOperationText,
  faultText,
  grouped,
  lastingFaultText,
  restoreText,
  slowdownText,
} from './plan/plan-text.ts'
export { lastingFaultTypes, partitionShapes, restoreChanges, restoreLosses } from './plan/faults.ts'
export type { Fault, FaultName, FaultType, LastingFault, Restore } from './plan/faults.ts'
export { momentTexts, strikeText } from './plan/strike-text.ts'
export { moments, roles } from './plan/strikes.ts'
export type { Moment, Step, Strike } from './plan/strikes.ts'
export type { ThemeName } from './plan/themes.ts'
export type { CurrentRoles, StrikeTarget } from './strikes/strike-target.ts'
export { jsonCodec, jsonCommand, jsonOf, textOf } from './described/json-codec.ts'
export type { ParticipantEnvironment, Responds } from '../participant/index.ts'
export type { SimulatedParticipant as Participant } from './described/simulated-participant.ts'
export { callInput } from './described/observed-participant.ts'
export type { Decision, Input, ParticipantNode } from './described/participant-node.ts'
export { ArtefactUnreadable, artefactVersion, readArtefact, writeArtefact } from './plan/artefact.ts'
export type { Artefact } from './plan/artefact.ts'
export type { AdminOperation, ClientOperation, Json, Plan } from './plan/plan.ts'
export { beginRun, simulate } from './run.ts'
export type { Outcome, Violation } from './outcome.ts'
export type { Run, RunObserver, RunOptions } from './run.ts'
export type { ShortRun } from './short-runs/short-run-result.ts'
export { searchShortRun } from './short-runs/short-run.ts'
export { shrink, sizeOf } from './plan/shrink.ts'
export type { Shrunk, ShrinkOptions } from './plan/shrink.ts'
export { roundTripWithProgress } from './slow-links.ts'
export { storyOf } from './story.ts'
export { hasOnlyContests } from './phases/contests.ts'
export type { ContestContext, Contests } from './phases/contests.ts'
export type { RestoreChecks, RestoreContext } from './phases/restore.ts'
export type { Service } from './phases/service.ts'
export type { Answer, Figure, Situation, SubjectRun } from './subject-run.ts'
export type { Administration, AdministrationContext, RunContext, Subject } from './subject.ts'
export { drawPlan } from './swarm.ts'
export type { SwarmOptions } from './swarm.ts'
export { firstDifference, Trace } from './trace.ts'
export type { TraceStep } from './trace.ts'
export { logText, valueText } from './value-text.ts'
export { Schedule, ScheduledEvent } from './plan/schedule.ts'
export { VirtualBottlenecks } from './virtual/virtual-bottlenecks.ts'
export { VirtualClock } from './virtual/virtual-clock.ts'
export { VirtualDisk } from './virtual/virtual-disk.ts'
export type { DiskFaults, DiskOperation, DiskWorld } from './virtual/disk-conditions.ts'
export { virtualDigests } from './virtual/virtual-digests.ts'
export { VirtualSignatures } from './virtual/virtual-signatures.ts'
export type { SimulatedNode } from './simulated-node.ts'
export { World } from './world.ts'
export type { SentFrame, WorldOptions } from './world.ts'
