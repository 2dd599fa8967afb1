import { assembleMember, engines, type AssemblyParts, type Engine } from '../assembly/index.ts'
import type { EngineName } from '../assembly/names/index.ts'
import { isByzantineEngine, type Command, type Decides, type Halt, type Index, type Term } from '../core/index.ts'
import {
  clockFeature,
  compareFeature,
  ContentSums,
  notesFeature,
  notesIn,
  OutcomeGuard,
  strictFeature,
} from '../machine/index.ts'
import type { MachineContext, ReplicatedMachine } from '../machine/index.ts'
import type { Member, MemberDescription } from '../member/index.ts'
import { withInputs } from './ambient/command-scope.ts'
import type { ClockNotes } from './cluster-clock.ts'
import { DistrustfulMachine } from './distrustful-machine.ts'
import { Quarantine } from './divergence/quarantine.ts'
import { migrationFeatures } from './migration-texts.ts'
import { kindFeatures, libraryFeatures, libraryHint, versionsFeature } from './version-support.ts'

/** A member with any engine. */
export type MachineMember = Member<unknown, unknown, MachineContext>

export interface ReplicaParts<State, Input, Result> extends Omit<
  AssemblyParts<unknown, unknown, MachineContext>,
  'engine'
> {
  readonly engine: EngineName
  readonly machine: ReplicatedMachine<State, Input, Result>
  readonly description: Omit<MemberDescription, 'features'>
}

/** A member, and the parts that read the notes in its log. */
export interface Assembly {
  readonly member: MachineMember
  readonly outcomes: OutcomeGuard
  readonly contents: ContentSums
  readonly quarantine: Quarantine
  readonly clockNotes: ClockNotes
  /** Publishes the versions of the machine that this member supports. */
  readonly advertise: (versions: readonly number[]) => void
}

/** Builds the member for a user's state machine, for production and simulation alike. The caller opens it. */
export function assembleReplica<State, Input, Result>(parts: ReplicaParts<State, Input, Result>): Assembly {
  const { machine, description, ports, settings } = parts
  const engine = engines[parts.engine]
  const { isByzantine } = engine.faultModel
  const quarantine = new Quarantine(ports, (reason) => member.halt(reason))
  const outcomes = new OutcomeGuard({
    self: settings.self,
    ports,
    isByzantine,
    member: () => member,
    code: machine.code,
    hint: () => libraryHint(member.status.membership, settings.self, machine.library),
    quarantine: (reason) => quarantine.stop(reason),
  })
  const contents = new ContentSums()
  const clockNotes: ClockNotes = { listener: undefined }
  machine.withInputs = withInputs
  machine.guard = outcomes
  machine.onHalt = (reason) =>
    reason.code === 'corrupt' ? quarantine.stop({ ...reason, code: reason.code }) : member.halt(reason)
  machine.shouldPause = () => member.applyLoop.time.isSliceOver
  const distrustful = isByzantine ? new DistrustfulMachine(machine) : undefined
  const decided = (index: Index, { origin, bytes }: Command): void => {
    for (const note of notesIn(bytes)) {
      if (note.type === 'votes') outcomes.decided(index, origin, note)
      else if (note.type === 'compare') machine.compareAt = index
      else if (note.type === 'clock') clockNotes.listener?.(origin, note)
      else if (note.type === 'content') contents.add(origin, note)
    }
    distrustful?.decided(
      index,
      origin,
      isByzantineEngine(member.engine) ? member.engine.membershipAt(index) : undefined,
    )
  }
  const create: Engine['create'] = (env, given) => engine.create(observed(env, decided), given)
  const member: MachineMember = assembleMember({
    ...parts,
    settings: {
      ...settings,
      acknowledgesFirst: !isByzantine,
      // Commands and the records of effects each have a lower limit, and wait instead of being rejected.
      proposals: { ...settings.proposals, operations: 12_000 },
    },
    engine: { ...engine, create },
    machine: distrustful ?? machine,
  })
  const advertise = (versions: readonly number[]): void =>
    member.publish({
      ...description,
      features: [
        notesFeature,
        strictFeature,
        compareFeature,
        clockFeature,
        ...migrationFeatures(machine),
        versionsFeature(versions),
        ...kindFeatures(machine.kinds),
        ...libraryFeatures(machine.library),
      ],
    })
  // Publish before the member opens, so that its contact never looks like that of a release without notes.
  advertise(machine.versions)
  const assembly = { member, outcomes, contents, quarantine, clockNotes, advertise }
  loadBeforeOpening(assembly, machine)
  return assembly
}

/** Makes the member read what earlier runs have recorded about its state, before it opens its journal. */
function loadBeforeOpening(
  { member, outcomes, quarantine }: Assembly,
  machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'stored' | 'commands'>,
): void {
  const open = member.open.bind(member)
  member.open = (done) => {
    const refuse = (reason: Halt): void => {
      member.halt(reason)
      done(undefined)
    }
    quarantine.load((names) => {
      if ('code' in names) return refuse(names)
      const { store } = member.snapshots
      const hasState = store.storedIndex > 0 || names.some((name) => /^snapshot-\d/.test(name))
      store.isSetAside = quarantine.doubt === 'repairing' && !hasState
      outcomes.load((failure) => {
        if (failure !== undefined) return refuse(failure)
        if (machine.stored !== undefined) outcomes.snapshotAt(machine.commands)
        open((opened) => {
          outcomes.opened()
          done(opened)
        })
      })
    })
  }
}

/** Makes the environment pass each decided command to `decided` before the command is applied. */
function observed<Env extends Decides>(env: Env, decided: (index: Index, command: Command) => void): Env {
  const tell = env.decide.bind(env)
  const decide = (index: Index, term: Term, command: Command | undefined): void => {
    if (command !== undefined) decided(index, command)
    tell(index, term, command)
  }
  return Object.assign(env, { decide })
}

/** Returns how often the member was started before. The sequence numbers of its commands encode that. */
export function openingOf(member: MachineMember): number {
  return Math.floor(member.nextSequence() / 2 ** 32)
}
