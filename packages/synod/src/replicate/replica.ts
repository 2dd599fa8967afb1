import { engines } from '../assembly/index.ts'
import type { Halt, Logger } from '../core/index.ts'
import { clockMax, handlersOf, type MachineState, type ReplicatedMachine } from '../machine/index.ts'
import { withResolvers } from '../platform/with-resolvers.ts'
import { Comparison } from './agreement/comparison.ts'
import { Hints } from './agreement/hints.ts'
import type { Quarantine } from './agreement/quarantine.ts'
import { Rejections } from './agreement/rejections.ts'
import type { Archiver } from './archive/archiver.ts'
import { assembleMember } from './wiring/assemble-member.ts'
import { KeyRetention } from './calls/key-retention.ts'
import { Proposer } from './calls/proposer.ts'
import { Reads } from './calls/reads.ts'
import { CatchUp } from './base/catch-up.ts'
import { ClusterClock } from './base/cluster-clock.ts'
import { defaultCommandTimeLimit } from './execution/abandonment.ts'
import { ExecutionChoice } from './execution/choice.ts'
import { ExecutionSwitch } from './execution/execution-switch.ts'
import { OnEveryMember } from './execution/on-every-member.ts'
import { OnLeader } from './execution/on-leader.ts'
import { Admission } from './joining/admission.ts'
import { Effects, warnOfUnperformedEffects } from './leader/effects.ts'
import { Timers } from './leader/timers.ts'
import { LocalMember, type MachineMember } from './base/local-member.ts'
import type { ReplicaParts } from './replica-parts.ts'
import { Signals } from './base/signals.ts'
import { ReplicaState } from './base/states.ts'
import { TimeRefresher } from './base/time-refresher.ts'
import { Changes } from './streams/changes.ts'
import { Events } from './streams/events.ts'
import { Subscriptions } from './streams/subscriptions.ts'
import { LockWatch } from './leader/lock-watch.ts'
import { PeerFailures } from './base/peer-failures.ts'
import { Transitions } from './transitions.ts'
import { Advertisement } from './upgrade/advertisement.ts'
import { LevelRaiser } from './upgrade/level-raiser.ts'
import { LibraryWatch } from './upgrade/library-watch.ts'
import { OldCodeWatch } from './upgrade/old-code-watch.ts'
import { VersionSwitch } from './upgrade/version-switch.ts'
import { verifyStorage } from './wiring/verify-storage.ts'
import { watchMember } from './wiring/watch-member.ts'

/** 24 hours. */
const defaultKeyRetentionMs = 86_400_000
/** 5 minutes. */
const defaultEffectTimeoutMs = 300_000

/**
 * A member with a user's state machine, and all the parts that work beside it, for production and simulation alike.
 * This class only builds and connects the parts. They call each other, or wake each other through `signals`, and
 * `state` says what they may do.
 *
 * The caller opens `member`, and reports its end in up to three steps:
 *
 * 1. `closing`: the user has asked to close the member. This step is skipped if the member stops by itself (a _halt_).
 * 2. `halted`: the member responds to no more calls. After a normal close, the next step includes this one.
 * 3. `stopped`: the member has released its directory and its port. The promise `closed` then resolves.
 */
export class Replica {
  readonly parts: ReplicaParts
  readonly state: ReplicaState = new ReplicaState()
  readonly signals: Signals = new Signals()
  readonly quarantine: Quarantine
  readonly machine: ReplicatedMachine
  /** Handles the log, the disk and the peers. */
  readonly member: MachineMember
  /** The interface through which the other parts use `member`. */
  readonly local: LocalMember
  readonly clock: ClusterClock
  readonly timeRefresher: TimeRefresher
  readonly levelRaiser: LevelRaiser
  readonly versionSwitch: VersionSwitch
  readonly advertisement: Advertisement
  readonly libraryWatch: LibraryWatch
  readonly comparison: Comparison
  readonly execution: ExecutionChoice
  readonly proposer: Proposer
  readonly reads: Reads
  readonly changes: Changes
  readonly events: Events
  readonly subscriptions: Subscriptions
  readonly transitions: Transitions
  readonly admission: Admission
  /** Serves `execution: 'leader'`. Undefined if the machine declares no `commands`, or the engine is Byzantine. */
  readonly onLeader: OnLeader | undefined
  /** Undefined without the option `archive`. */
  readonly archiver: Archiver | undefined
  private readonly end = withResolvers<Halt | undefined>()
  private haltReason: Halt | undefined
  /** Resolves after `stopped`: with the reason for the halt, or with undefined if the member was closed. */
  readonly closed: Promise<Halt | undefined> = this.end.promise

  /** Each part gets only parts that were built before it. Throws if the machine's initial state is invalid. */
  constructor(parts: ReplicaParts) {
    const { code, host, log, timeout, commandTimeLimit = defaultCommandTimeLimit } = parts
    const { faultModel } = engines[parts.engine]
    const { isByzantine } = faultModel
    const { state, signals } = this
    this.parts = parts

    // The member, and what runs inside it.
    const { quarantine, guard, machine, member } = assembleMember(parts, this)
    this.quarantine = quarantine
    this.machine = machine
    this.member = member
    watchMember(member, signals)
    const catchUp = new CatchUp(member, signals)
    this.local = new LocalMember(member, machine.state, host, signals, state, catchUp)

    // What nearly every part needs. The parts see the member through `local`, and most need only the machine's state.
    const shared: SharedParts = { member: this.local, machine: machine.state, signals, log }

    // The parts for time and upgrades.
    const clock = new ClusterClock({ ...shared, host })
    this.timeRefresher = new TimeRefresher({ ...shared, host })
    const keyRetention = keyRetentionOf(parts)
    const { advertisement, levelRaiser, versionSwitch } = buildUpgradeParts(
      parts,
      { ...shared, state },
      clock,
      this.timeRefresher,
    )
    this.clock = clock
    this.levelRaiser = levelRaiser
    this.versionSwitch = versionSwitch
    this.advertisement = advertisement
    this.libraryWatch = new LibraryWatch({ ...shared, machine, state, library: code.machine.library })

    // The parts that check that all members agree.
    const hints = new Hints({ ...shared, code, runtime: host.runtime, isByzantine })
    const rejections = new Rejections({ ...shared, guard })
    const agreement = { ...shared, machine, guard, quarantine, state }
    const comparison = new Comparison({ ...agreement, catchUp, hints, faultModel })
    this.comparison = comparison

    const transitions = new Transitions({ ...shared, state, catchUp, comparison, levelRaiser, versionSwitch })
    this.transitions = transitions

    // The parts that serve the user, as far as `state` allows: commands, reads and streams.
    const peerFailures = new PeerFailures({ ...shared, connections: parts.connections, isByzantine })
    const serving = { ...shared, state, transitions, peerFailures, timeRefresher: this.timeRefresher }
    const handlers = handlersOf(code.machine)
    const onEveryMember = new OnEveryMember({ ...serving, clock })
    const mayRunOnLeader = handlers !== undefined && !isByzantine
    const onLeader = mayRunOnLeader
      ? new OnLeader({ ...serving, machine, handlers, host, clock, commandTimeLimit })
      : undefined
    const execution = new ExecutionChoice({ ...serving, handlers, onEveryMember, onLeader })
    this.onLeader = onLeader
    this.execution = execution
    new ExecutionSwitch({ ...serving, execution }).start()

    this.proposer = new Proposer({ ...serving, execution, rejections, clock, isByzantine, timeout, keyRetention })
    new KeyRetention({ ...serving, clock }).start()
    this.reads = new Reads({ ...serving, replay: member.replay, timeout })
    this.changes = new Changes({ ...serving, replay: member.replay })
    this.subscriptions = new Subscriptions({ ...serving, host })
    this.events = new Events({ ...parts, ...serving, watched: member, versionSwitch })
    this.admission = new Admission({ ...parts, ...shared, watched: member })

    // The leader's work: it fires timers, and passes the _effects_ that commands request to the user's `perform`. These
    // parts run on signals alone, so nothing needs to refer to them.
    const { perform, concurrentEffects = 16, effectTimeout = defaultEffectTimeoutMs } = parts
    const leading = { ...serving, events: this.events }
    new LockWatch(serving).start()
    new Timers({ ...leading, execution, code, clock }).start()
    if (perform === undefined) warnOfUnperformedEffects(leading)
    else new Effects({ ...leading, perform, concurrency: concurrentEffects, timeout: effectTimeout }).start()
    this.archiver = buildArchiver(this)

    // If the machine keeps its own files, as SQLite does, keep checking them for damage.
    verifyStorage(machine, this.local, signals)
  }

  /** Called when the member is about to stop gracefully. */
  closing(): void {
    // Hand over the commands that callers have just proposed, so that the graceful stop waits for them too.
    this.proposer.advance()
    this.transitions.close()
    this.events.stop()
  }

  /** Called when the member responds to no more calls. `reason` is undefined if it was closed. */
  halted(reason: Halt | undefined): void {
    this.haltReason ??= reason
    if (this.state.name === 'stopped') return

    this.local.end(whyStopped(reason))
    this.events.stop()
    this.state.enter('stopped')
  }

  /** Called when the member has released its directory and its port. `reportedReason` is undefined if it was closed. */
  stopped(reportedReason: Halt | undefined): void {
    // The member may have halted while it was being closed. The caller then reports no reason, but there is one.
    const reason = this.haltReason ?? reportedReason
    this.halted(reason)

    // After a halt, the streams throw this message. After a normal close, they just end.
    const errorMessage = reason && whyStopped(reason)
    for (const stream of [this.changes, this.events, this.subscriptions]) stream.end(errorMessage)
    this.archiver?.end()
    this.end.resolve(reason)
  }
}

interface SharedParts {
  readonly member: LocalMember
  readonly machine: MachineState
  readonly signals: Signals
  readonly log: Logger
}

/** Builds and starts the parts that upgrade the cluster, to a new release of Synod or a new version of the machine. */
function buildUpgradeParts(
  parts: ReplicaParts,
  shared: SharedParts & { readonly state: ReplicaState },
  clock: ClusterClock,
  timeRefresher: TimeRefresher,
): { advertisement: Advertisement; levelRaiser: LevelRaiser; versionSwitch: VersionSwitch } {
  const { code, host, description, holdUpgrade = false } = parts
  const { isByzantine } = engines[parts.engine].faultModel

  const offer = { code, description, runtime: host.runtime, holdUpgrade, keyRetention: keyRetentionOf(parts) }
  const advertisement = new Advertisement({ ...shared, ...offer, isByzantine, hasArchive: parts.archive !== undefined })

  const { finalLevel } = code
  const levelRaiser = new LevelRaiser({ ...shared, advertisement, holdUpgrade, finalLevel, isByzantine })

  const versionSwitch = new VersionSwitch({ ...shared, code, clock, timeRefresher, advertisement, levelRaiser })
  new OldCodeWatch({ ...shared, code }).start()
  return { advertisement, levelRaiser, versionSwitch }
}

function buildArchiver(replica: Replica): Archiver | undefined {
  const { parts, local, machine, comparison, clock, libraryWatch, state, signals } = replica
  const { archive, host, log, ports, settings } = parts
  if (archive === undefined) return undefined

  const surroundings = { cluster: settings.cluster, host, log, disk: ports.disk, checksum: ports.checksum }
  const replicaParts = { member: local, machine, comparison, clock, libraryWatch, state, signals }
  return archive({ ...surroundings, ...replicaParts })
}

/**
 * How long idempotency keys are kept, in milliseconds. The option may be a fraction or Infinity, but the log needs an
 * integer within the range of its clock.
 */
function keyRetentionOf({ keyRetention }: ReplicaParts): number {
  return Math.min(Math.ceil(keyRetention ?? defaultKeyRetentionMs), clockMax)
}

function whyStopped(reason: Halt | undefined): string {
  return reason === undefined ? 'this member was closed' : `this member has stopped: ${reason.message}`
}
