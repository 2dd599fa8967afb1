// The deprecated exports of `synod/simulator`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../simulator.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Internal, with no public replacement. */ type ClientObserver } from '../../simulator/clients.ts'
export { /** @deprecated Internal, with no public replacement. */ Draws } from '../../simulator/plan/draws.ts'
export { /** @deprecated Internal, with no public replacement. */ lossyNodes } from '../../simulator/plan/faults.ts'
export { /** @deprecated Internal, with no public replacement. */ partitionShapes } from '../../simulator/plan/faults.ts'
export { /** @deprecated Internal, with no public replacement. */ counted } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Use `storyOf`. */ deviationText } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Internal, with no public replacement. */ durationText } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Use `storyOf`. */ adminOperationText } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Use `storyOf`. */ adminOperationText as errandText } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Use `storyOf`. */ faultText } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Internal, with no public replacement. */ grouped } from '../../simulator/plan/plan-text.ts'
export { /** @deprecated Internal, with no public replacement. */ artefactVersion } from '../../simulator/plan/artefact.ts'
export { /** @deprecated Use `AdminOperation`. */ type AdminOperation as Errand } from '../../simulator/plan/plan.ts'
export { /** @deprecated Use `simulate`. */ beginRun } from '../../simulator/run.ts'
export { /** @deprecated Use `simulate`. */ type Run } from '../../simulator/run.ts'
export { /** @deprecated Use `simulate`. */ type RunObserver } from '../../simulator/run.ts'
export { /** @deprecated Use `SimulatedNode`. */ type SimulatedNode as Inhabitant } from '../../simulator/simulated-node.ts'
export { /** @deprecated Internal, with no public replacement. */ type SimulatedParticipant as Participant } from '../../simulator/described/simulated-participant.ts'
export { /** @deprecated Use `AdministrationContext`. */ type AdministrationContext as AroundErrands } from '../../simulator/subject.ts'
export { /** @deprecated Use `SubjectRun`. */ type SubjectRun as Play } from '../../simulator/subject-run.ts'
export { /** @deprecated Use `RunContext`. */ type RunContext as Stage } from '../../simulator/subject.ts'
export { /** @deprecated Internal. Derive the type from `VirtualDisk`. */ type DiskWorld } from '../../simulator/virtual/disk-conditions.ts'
export { /** @deprecated Internal. Derive the type from `World`. */ type SentFrame } from '../../simulator/world.ts'
