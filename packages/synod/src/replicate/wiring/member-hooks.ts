import { isByzantineEngine, Writer, type Command, type Halt, type Index } from '../../core/index.ts'
import { notesIn, writeOperation, type MachineContext, type ReplicatedMachine } from '../../machine/index.ts'
import type { MemberHooks } from '../../member/index.ts'
import type { Comparison } from '../agreement/comparison.ts'
import type { OutcomeGuard } from '../agreement/outcome-guard.ts'
import type { Quarantine } from '../agreement/quarantine.ts'
import type { Archiver } from '../archive/archiver.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import { lineageOf } from '../base/lineage.ts'
import type { MachineMember } from '../base/local-member.ts'
import { isPlaceMessage } from '../base/place-message.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { ByzantineFilter } from '../byzantine/filter.ts'
import type { OnLeader } from '../execution/on-leader.ts'
import { withRemovedNames } from '../joining/removed-names.ts'
import type { ReplicaParts } from '../replica-parts.ts'
import type { Changes } from '../streams/changes.ts'
import type { Subscriptions } from '../streams/subscriptions.ts'
import type { LevelRaiser } from '../upgrade/level-raiser.ts'
import type { LibraryWatch } from '../upgrade/library-watch.ts'

// The callbacks through which the member reaches the replica around it. The member calls them while it handles an
// event, so they must not call it back. The exception is `proposing`, which may submit operations and send
// messages.

/** The parts that run inside the member. */
export interface InnerParts {
  readonly quarantine: Quarantine
  readonly guard: OutcomeGuard
  /** Undefined unless the engine is Byzantine. */
  readonly filter: ByzantineFilter | undefined
  readonly machine: ReplicatedMachine
}

/**
 * The replica around the member. Only `signals` and `state` exist while the member is built, so the callbacks look up
 * the other parts when they are called.
 */
export interface OuterParts {
  readonly signals: Signals
  readonly state: ReplicaState
  readonly clock: Pick<ClusterClock, 'checkedNow'>
  readonly archiver: Pick<Archiver, 'entryEnded'> | undefined
  readonly levelRaiser: Pick<LevelRaiser, 'announceRaise'>
  readonly libraryWatch: Pick<LibraryWatch, 'hasEntriesBeforeChange'>
  readonly comparison: Pick<Comparison, 'contradicted'>
  readonly onLeader: Pick<OnLeader, 'received' | 'endTick' | 'concluded' | 'hasCalls'> | undefined
  readonly changes: Pick<Changes, 'publishOrSkip'>
  readonly subscriptions: Pick<Subscriptions, 'eventsEmitted'>
}

const nothing = (): void => undefined
/** Nobody waits for the `inputs` operation that `preface` adds, so its context ignores the outcome. */
const inputsContext: MachineContext = { applied: nothing, readable: nothing, failed: nothing }

export function hooksOf(
  { host, settings, isRestored = false, joinsAutomatically = false }: ReplicaParts,
  outer: OuterParts,
  inner: InnerParts,
  member: () => MachineMember,
): MemberHooks<MachineContext> {
  const { signals, state } = outer
  // This writer is reused for every entry.
  const out = new Writer(128)

  // The member begins each log entry with the operation that this returns. The `inputs` operation gives the entry's
  // commands their time and random seed.
  const preface = (): { operation: Uint8Array; context: MachineContext } => {
    const { rules, archiveLineage } = inner.machine.state
    const lineage = rules.lineages ? lineageOf(settings.cluster, member().status.term, isRestored) : undefined

    // An archive finds entries by this time, so it must not come from one wrong clock.
    const checkedTime = archiveLineage === undefined ? undefined : outer.clock.checkedNow()
    const time = checkedTime ?? host.wallClock()

    out.reset()
    writeOperation({ type: 'inputs', time, seed: host.seed(), lineage }, rules, out)
    return { operation: out.written, context: inputsContext }
  }

  const decided = (index: Index, { origin, bytes }: Command): void => {
    // The peers read a note as soon as its entry is decided, without waiting until it is applied.
    for (const note of notesIn(bytes)) signals.noteDecided.emit({ index, origin, note })

    const { engine } = member()
    if (isByzantineEngine(engine)) inner.filter?.decided(index, origin, engine.membershipAt(index))
  }

  return {
    // At startup: before the member opens its data directory, and afterward.
    prepare: (done) => loadEarlierFindings(inner, done),
    opened: () => signals.opened.emit(),

    decided,
    received: (from, bytes) => {
      if (!isPlaceMessage(bytes)) outer.onLeader?.received(from, bytes)
      signals.received.emit({ from, bytes })
    },
    proposing: () => outer.onLeader?.endTick(),
    flushed: () => signals.ticked.emit(),

    // While the state may be wrong, the member reports that, and avoids saving the state in a snapshot.
    isDiverged: () => state.isDoubted,
    defersSaving: () => !state.allows.saving,

    // A new member may bring another library, and would replay the log before the leader has replaced it.
    withholdsLog: () => outer.libraryWatch.hasEntriesBeforeChange,

    // A graceful stop waits for the forwarded calls, which bypass the member's own queue. It needs no final snapshot if
    // one already covers the last command.
    hasRequests: () => outer.onLeader?.hasCalls === true,
    lastCommandIndex: () => inner.machine.lastCommandIndex,

    // The client that waits for an operation. Internal operations have none, and are proposed first.
    callerOf: (context) => context.caller,
    preface,

    reviseChanges: joinsAutomatically ? withRemovedNames : undefined,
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
