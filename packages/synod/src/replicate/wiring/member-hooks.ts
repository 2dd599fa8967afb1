import { Writer, type Halt, type Term } from '../../core/index.ts'
import { writeOperation, type MachineContext, type ReplicatedMachine } from '../../machine/index.ts'
import type { MemberHooks } from '../../member/index.ts'
import type { OutcomeGuard } from '../agreement/outcome-guard.ts'
import type { Quarantine } from '../agreement/quarantine.ts'
import { lineageOf } from '../base/lineage.ts'
import type { ReplicaParts } from '../replica-parts.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'

// A process that calls `replicate` has two layers. The inner one, the _member_, handles the log, the disk and the
// peers. The outer one, the _replica_, serves the user's calls and compares its state with that of its peers.
//
// This file has the callbacks through which the member reaches the replica. The member calls them while it handles an
// event, so they must not call it back.

/** The parts that run inside the member. */
export interface InnerParts {
  /** Remembers across restarts that the state is wrong, or may be. */
  readonly quarantine: Quarantine
  /** Checks that a command is applied or rejected alike on every member, and again when a restart replays it. */
  readonly guard: OutcomeGuard
  readonly machine: ReplicatedMachine
}

/** What the member needs of the replica around it. */
export interface OuterParts {
  /** The events to which the replica's other parts listen. */
  readonly signals: Signals
  /** Whether the replica trusts its own state, and what it may do with it. */
  readonly state: ReplicaState
  /** Whether this member has calls in flight that it has forwarded to the leader to run. They bypass its own queue. */
  readonly hasForwardedCalls: () => boolean
}

const nothing = (): void => undefined
/**
 * A log entry is a list of operations. Each is submitted with a _context_, which receives its outcome. Nobody waits for
 * the `inputs` operation that `preface` adds, so its context ignores the outcome.
 */
const inputsContext: MachineContext = { applied: nothing, readable: nothing, failed: nothing }

/** Returns the member's callbacks. Most of them only emit a signal. */
export function hooksOf(
  { host, settings, isRestored = false }: ReplicaParts,
  { signals, state, hasForwardedCalls }: OuterParts,
  inner: InnerParts,
  term: () => Term,
): MemberHooks<MachineContext> {
  // This writer is reused for every entry.
  const out = new Writer(128)

  // The member begins each log entry with the operation that this returns. The `inputs` operation gives the entry's
  // commands their time and random seed.
  const preface = (): { operation: Uint8Array; context: MachineContext } => {
    // `rules` says which features the cluster has turned on. A _lineage_ names the cluster's new history after it has
    // lost part of the old one, as in a restore from a backup. On seeing a new name, the state machine skips ahead to
    // effect IDs that the lost history has not used.
    const { rules } = inner.machine.state
    const lineage = rules.lineages ? lineageOf(settings.cluster, term(), isRestored) : undefined

    out.reset()
    writeOperation({ type: 'inputs', time: host.wallClock(), seed: host.seed(), lineage }, rules, out)
    return { operation: out.written, context: inputsContext }
  }

  return {
    // At startup: before the member opens its data directory, and afterward.
    prepare: (done) => loadEarlierFindings(inner, done),
    opened: () => signals.opened.emit(),

    // A log entry was committed, or a peer's replica has sent a message.
    decided: (index, command) => signals.decided.emit({ index, command }),
    received: (from, bytes) => signals.received.emit({ from, bytes }),

    // The member works in steps called ticks. It is about to propose a tick's operations, or has finished the tick.
    proposing: () => signals.proposing.emit(),
    flushed: () => signals.ticked.emit(),

    // While the state may be wrong, the member reports that, and avoids saving the state in a snapshot.
    isDiverged: () => state.isDoubted,
    defersSaving: () => !state.allows.saving,

    // A graceful stop waits for the forwarded calls. It needs no final snapshot if one already covers the last command.
    hasRequests: hasForwardedCalls,
    lastCommandIndex: () => inner.machine.lastCommandIndex,

    // The client that waits for an operation. Internal operations have none, and are proposed first.
    callerOf: (context) => context.caller,
    preface,
  }
}

/**
 * Before the member opens its journal, reads what it had found out before this start: whether its state may be wrong
 * (the quarantine), and which outcomes its commands had (the guard).
 *
 * Calls `done` with a `Halt` if the member must not start. Otherwise `isSetAside` says whether the state is missing on
 * purpose: a repair has moved a wrong state away, and the member must fetch a new one from its peers.
 */
function loadEarlierFindings(
  { quarantine, guard, machine }: InnerParts,
  done: (outcome: { readonly isSetAside: boolean } | Halt) => void,
): void {
  quarantine.load((result) => {
    // The result is either a `Halt`, or the names of all files in the member's directory.
    const isHalt = 'code' in result
    if (isHalt) return done(result)
    const fileNames = result

    // A storage with its own files, such as SQLite, reports its state in `stored`. Any other state is in snapshot
    // files.
    const hasState = (machine.stored?.index ?? 0) > 0 || fileNames.some((name) => /^snapshot-\d/.test(name))

    guard.load((failure) => {
      if (failure !== undefined) return done(failure)

      // A storage with its own files has loaded its state already. Tell the guard how many commands that includes.
      if (machine.stored !== undefined) guard.snapshotAt(machine.state.commands)
      done({ isSetAside: quarantine.doubt === 'repairing' && !hasState })
    })
  })
}
