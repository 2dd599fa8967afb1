/**
 * Builds the member of a replica, and the parts that run inside it. The member handles the log, the disk and the peers,
 * and the replica (replica.ts) adds what `replicate()` offers beyond that. Code runs "inside the member" if the member
 * calls it while handling an event. Such code must not call the member back, so it reports through `Signals`.
 *
 * @module
 */
import { engines, memberPartsOf } from '../assembly/index.ts'
import { isByzantineEngine, Writer, type Halt, type Term } from '../core/index.ts'
import { hashOf, notesIn, ReplicatedMachine, writeOperation, type MachineContext } from '../machine/index.ts'
import { Member, type MemberHooks } from '../member/index.ts'
import { OutcomeGuard } from './agreement/outcome-guard.ts'
import { Quarantine } from './agreement/quarantine.ts'
import { watchingInputs, withInputs, withStandIns } from './ambient/command-scope.ts'
import { ByzantineFilter } from './byzantine-filter.ts'
import { operationBytesFor } from './calls/command-size.ts'
import { lineageOf } from './lineage.ts'
import type { MachineMember } from './local-member.ts'
import type { ReplicaParts } from './replica-parts.ts'
import type { Signals } from './signals.ts'
import type { ReplicaState } from './states.ts'

export interface AssembledMember {
  /** Remembers across restarts that the state is wrong, or may be. */
  readonly quarantine: Quarantine
  /** Checks that a command is applied or rejected alike on every member, and in every run. */
  readonly guard: OutcomeGuard
  readonly machine: ReplicatedMachine
  readonly member: MachineMember
}

/** What the member needs of the replica around it. */
interface Outer {
  readonly signals: Signals
  readonly state: ReplicaState
  /** Whether this member has calls in flight that it has forwarded to the leader to run. They bypass its own queue. */
  readonly hasForwardedCalls: () => boolean
}

/** The parts that run inside the member. */
type Inner = Omit<AssembledMember, 'member'>

/**
 * Builds the member without opening it. It does open the machine's storage, and throws if the initial state is invalid.
 */
export function assembleMember(parts: ReplicaParts, outer: Outer): AssembledMember {
  const { signals } = outer
  const { settings, ports, code } = parts
  const engine = engines[parts.engine]
  const { isByzantine } = engine.faultModel

  const quarantine = new Quarantine(ports, (reason) => signals.failed.emit(reason))
  const guard = new OutcomeGuard({
    self: settings.self,
    ports,
    isByzantine,
    code: code.sums,
    halt: (reason) => signals.failed.emit(reason),
    contradicted: (message, isSaved) => signals.contradicted.emit({ message, isSaved }),
    votesChanged: () => signals.votesChanged.emit(),
  })
  const filter = isByzantine ? new ByzantineFilter() : undefined
  const machine = createMachine(parts, signals, { quarantine, guard }, filter)

  const member: MachineMember = new Member(
    memberPartsOf({
      ...parts,
      engine,
      machine,
      settings: {
        ...settings,
        acknowledgesFirst: !isByzantine,
        // Commands and the records of effects each have a lower limit of their own, at which they wait. This limit is
        // higher, because the member rejects the operations that exceed it.
        proposals: { ...settings.proposals, operations: 12_000, operationBytes: operationBytesFor(isByzantine) },
      },
      hooks: hooksOf(parts, outer, { quarantine, guard, machine }, () => member.status.term),
    }),
  )

  signals.failed.on((reason) => member.halt(reason))
  signals.opened.on(() => guard.opened(member))
  signals.decided.on(({ index, command: { origin, bytes } }) => {
    // A note is a message from the entry's proposer to its peers. They read it without waiting until it is applied.
    for (const note of notesIn(bytes)) signals.noteDecided.emit({ index, origin, note })
    if (isByzantineEngine(member.engine)) filter?.decided(index, origin, member.engine.membershipAt(index))
  })

  return { quarantine, guard, machine, member }
}

function createMachine(
  parts: ReplicaParts,
  signals: Signals,
  { quarantine, guard }: Omit<Inner, 'machine'>,
  filter: ByzantineFilter | undefined,
): ReplicatedMachine {
  const { code, directory, ports, host, log, limits, loadsInSteps, verifyBatch } = parts
  const { isByzantine } = engines[parts.engine].faultModel

  return new ReplicatedMachine({
    code,
    options: { directory, isByzantine, log, checksum: ports.checksum },
    guard,
    filter,
    limits,
    loadsInSteps,
    verifyBatch,
    withInputs: parts.holdUpgrade === true ? watchingInputs(() => signals.inputsUsed.emit()) : withInputs,
    aroundStep: withStandIns,
    indexSeed: hashOf(0, host.seed()),
    halt: (reason) => quarantine.halt(reason),
    // A storage may also call back at once, while the member is still inside another call.
    enter: (call) => queueMicrotask(() => host.enter(call)),
    observer: {
      applied: () => signals.applied.emit(),
      changed: () => signals.changed.emit(),
      concluded: (call, outcome) => signals.concluded.emit({ call, outcome }),
      batchApplied: (text, outcomes) => signals.batchApplied.emit({ text, outcomes }),
      queriesOrdered: (text, index) => signals.queriesOrdered.emit({ text, index }),
      emitted: () => signals.emitted.emit(),
      replaced: () => signals.replaced.emit(),
      raised: (level) => signals.raised.emit(level),
      migrated: (version, failure) => signals.migrated.emit({ version, failure }),
      timerRejected: (name, command, error) => signals.timerRejected.emit({ name, command, error }),
      timerDropped: (name) => signals.timerDropped.emit(name),
      thrown: (error) => log.debug('`apply` threw an error', { error }),
      reachedKind: (kind) => parts.markKind?.(kind),
    },
  })
}

const nothing = (): void => undefined
/**
 * The context of an entry's `inputs` operation, whose outcome is ignored: the entry's other operations report theirs.
 */
const inputsContext: MachineContext = { applied: nothing, readable: nothing, failed: nothing }

/** Returns the member's callbacks. Most of them only emit a signal. */
function hooksOf(
  { host, settings, isRestored = false }: ReplicaParts,
  { signals, state, hasForwardedCalls }: Outer,
  inner: Inner,
  term: () => Term,
): MemberHooks<MachineContext> {
  const out = new Writer(128)

  return {
    prepare: (done) => loadRecords(inner, done),
    opened: () => signals.opened.emit(),
    decided: (index, command) => signals.decided.emit({ index, command }),
    received: (from, bytes) => signals.received.emit({ from, bytes }),
    hasRequests: hasForwardedCalls,
    proposing: () => signals.proposing.emit(),
    flushed: () => signals.ticked.emit(),
    isDiverged: () => state.isDoubted,
    defersSaving: () => !state.allows.saving,
    lastCommandIndex: () => inner.machine.lastCommandIndex,
    callerOf: (context) => context.caller,
    // Each log entry begins with the time and the random seed for its commands.
    preface: () => {
      const { rules } = inner.machine.state
      const lineage = rules.lineages ? lineageOf(settings.cluster, term(), isRestored) : undefined

      out.reset()
      writeOperation({ type: 'inputs', time: host.wallClock(), seed: host.seed(), lineage }, rules, out)
      // `control` is the writer's buffer.
      return { operation: out.control.subarray(0, out.length), context: inputsContext }
    },
  }
}

/**
 * Reads what earlier runs have recorded about the state, before the member opens its journal. Calls `done` with a
 * `Halt` if the member must not start. `isSetAside` says that a repair has moved the state away, for the peers to
 * replace.
 */
function loadRecords(
  { quarantine, guard, machine }: Inner,
  done: (outcome: { readonly isSetAside: boolean } | Halt) => void,
): void {
  quarantine.load((names) => {
    // The argument is either a `Halt`, which has a code, or the names of the files in the data directory.
    if ('code' in names) return done(names)

    // `stored` is set if the storage keeps its own files. Any other state is in snapshot files.
    const hasState = (machine.stored?.index ?? 0) > 0 || names.some((name) => /^snapshot-\d/.test(name))

    guard.load((failure) => {
      if (failure !== undefined) return done(failure)
      if (machine.stored !== undefined) guard.snapshotAt(machine.state.commands)
      done({ isSetAside: quarantine.doubt === 'repairing' && !hasState })
    })
  })
}
