import { assert, readConsent, withSwitches } from '../../core/index.ts'
import type {
  Codec,
  Command,
  Digests,
  DiskError,
  EngineStatus,
  Failure,
  FaultModel,
  Halt,
  Index,
  LogEngine,
  NodeId,
  Ports,
  StateMachine,
} from '../../core/index.ts'
import { ApplyTime } from './apply-time.ts'
import { DeferredMessages } from './deferred-messages.ts'
import { diskHalt } from '../disk/directory.ts'
import { SyncAllowances } from './sync-allowances.ts'
import { expectedSyncTime, SyncTimes } from './sync-times.ts'
import { Effects } from './effects.ts'
import { ExpectedSilence } from './expected-silence.ts'
import { MemberCounters } from './member-counters.ts'
import type { MemberHooks, MemberParts } from './member-parts.ts'
import type { MemberOptions } from './options.ts'
import { PeerLinks } from './peer-links.ts'
import type { PeerMessage } from './peer-messages.ts'
import { Sequences } from './sequences.ts'
import { MemberState } from './states.ts'
import { Timers } from './timers.ts'

/** Callbacks into the `Member` that owns the core, for actions that involve several of its parts. */
interface Owner<Durable> {
  /** Appends a record to the journal, and returns the number of records so far. */
  append(record: Durable): number
  /** Called as soon as the engine decides a batch. */
  decided(index: Index, command: Command): void
  /** Whether this non-voting member may become a voter now. */
  mayPromote(learner: NodeId): boolean
  /** Records on disk that a further block of sequence numbers, called an epoch, is in use. */
  readonly reserveEpoch: (epoch: number, done: () => void) => void
  readonly afterEngineCall: () => void
  readonly scheduleFlush: () => void
  readonly halt: (reason: Halt) => void
}

/** Returns the options with a boolean or a valid name in `acceptRevertedMajority`, if that is set. */
function withConsent(options: MemberOptions): MemberOptions {
  const given = options.acceptRevertedMajority
  if (given === undefined || typeof given === 'boolean') return options
  return { ...options, acceptRevertedMajority: readConsent(given) }
}

/**
 * The consensus engine of one cluster member, and the services that all parts of that member share. `Member` creates
 * the core first, and passes it to each part. A part declares what it uses with `Pick<MemberCore, …>`. The core knows
 * none of the parts: a part that needs another one gets it as a constructor argument.
 *
 * `Context` identifies a waiting client. `Message` is what the engine sends, and `Durable` is what it stores.
 */
export class MemberCore<Context = unknown, Message = unknown, Durable = unknown> {
  readonly state: MemberState = new MemberState()
  readonly counters: MemberCounters = new MemberCounters()
  /** All I/O: the clock, the disk, the network and the logger. */
  readonly ports: Ports
  readonly options: MemberOptions
  readonly machine: StateMachine<Context>
  readonly hooks: MemberHooks<Context>
  readonly timers: Timers
  /** Measures how long the state machine has been busy. */
  readonly applyTime: ApplyTime
  /** Hands out unique numbers for batches and requests. */
  readonly sequences: Sequences
  /** Sends messages to the peers, and knows the round-trip time to each. */
  readonly links: PeerLinks<Message>
  /** How long each member's disk takes to sync. */
  readonly syncTimes: SyncTimes
  /** Postpones the engine's timers while the disks are slow. */
  readonly syncAllowances: SyncAllowances
  /** Suspends the timeouts that would take a leader's announced silence for a failure. */
  readonly silence: ExpectedSilence = new ExpectedSilence(this)
  /** Briefly holds back messages that the next log entries would make unnecessary. */
  readonly deferredMessages: DeferredMessages<Message>
  /** The engine's only way to store records, send messages and report events. */
  readonly effects: Effects<Message, Durable>
  readonly engine: LogEngine<unknown, Message, Durable>
  /** Says whether the engine tolerates only crashes, or Byzantine members too. */
  readonly faultModel: FaultModel
  /**
   * Hash functions, which a Byzantine engine needs to verify snapshots. If they are set, a snapshot is identified by
   * its hash, and is never incremental.
   */
  readonly digests: Digests | undefined
  /**
   * Passes on the events that the engine has reported, such as decisions. The member calls this itself after each
   * message, timer and flush. A part that calls the engine at any other time must call this afterward.
   */
  readonly afterEngineCall: () => void
  /** Asks for a flush at the end of this tick. */
  readonly scheduleFlush: () => void
  /** Stops the member immediately and for good. */
  readonly halt: (reason: Halt) => void

  constructor(parts: MemberParts<Message, Durable, Context>, owner: Owner<Durable>) {
    const { ports, codec } = parts
    const switches = ['fastFailover', 'watermarks', 'acknowledgesFirst'] as const
    const options = withConsent(withSwitches(parts.options, switches))
    const timers = new Timers(ports.clock)
    this.ports = ports
    this.options = options
    this.machine = parts.machine
    this.hooks = parts.hooks ?? {}
    this.timers = timers
    this.afterEngineCall = owner.afterEngineCall
    this.scheduleFlush = owner.scheduleFlush
    this.halt = owner.halt

    this.applyTime = new ApplyTime(ports.clock)
    this.sequences = new Sequences(owner.reserveEpoch)
    this.links = new PeerLinks(ports, codec)
    this.syncTimes = new SyncTimes(this)
    this.syncAllowances = new SyncAllowances(this.syncTimes, options.electionTimeout, () => ports.random())

    this.deferredMessages = this.createDeferredMessages(codec)
    timers.on('deferred', () => this.deferredMessages.sendDue())

    this.effects = this.createEffects(owner)
    this.engine = parts.engine(this.effects)
    this.faultModel = this.engine.faultModel
    this.digests = parts.digests
  }

  private createDeferredMessages(codec: Codec<Message, Durable>): DeferredMessages<Message> {
    const { ports, options, timers } = this
    return new DeferredMessages({
      delay: options.newsDelay,
      now: () => ports.clock.now(),
      scheduleSend: (delay) => timers.ensure('deferred', delay),
      // A deferred message only announces the commit index. A `bulk` message, which is one with log entries, announces
      // that too, and so replaces the deferred one.
      supersedes: (message) => codec.urgency(message) === 'bulk',
      transmit: (to, message) => {
        if (this.transmit(to, { type: 'protocol', message })) return true

        // The link has dropped the message. A leader's `urgent` messages, those without entries, are mostly heartbeats.
        if (codec.urgency(message) === 'urgent' && this.status.leading) this.counters.heartbeatsDropped++
        return false
      },
    })
  }

  /** Builds the engine's environment, through which it reaches the journal, the links and the timers. */
  private createEffects(owner: Owner<Durable>): Effects<Message, Durable> {
    const { ports, options, timers } = this
    return new Effects({
      self: options.self,
      append: (record) => {
        assert(!this.state.isStarting, 'an engine persists nothing before it is started')
        return owner.append(record)
      },
      transmit: (to, message, deferrable) => {
        assert(
          !this.state.isStarting,
          'an engine sends nothing before its records are durable and its disk is accepted',
        )
        this.deferredMessages.send(to, message, deferrable)
      },
      setTimer: (timer, delay) => {
        // A restarted timer loses the extra time that it was allowed for slow disks.
        this.syncAllowances.reset(timer)
        // The engine's timers get a prefix, so that their names cannot clash with those of the member's own timers.
        timers.set(timers.engine.name(timer), delay)
      },
      clearTimer: (timer) => timers.clear(timers.engine.name(timer)),
      random: () => ports.random(),
      links: this.links,
      mayPromote: (learner) => owner.mayPromote(learner),
      // These let the engine tell slow disks from failed members.
      syncs: {
        isSyncSlow: () => {
          const hasUnsyncedRecords = this.effects.durable < this.effects.appended
          // For a fast disk, `expectedSyncTime` returns 0.
          return hasUnsyncedRecords && expectedSyncTime(this.syncTimes.own) > 0
        },
        quorumSyncTime: () => this.syncTimes.ofQuorum,
        allowForSyncs: (timer, syncs) => this.syncAllowances.allow(timer, syncs),
        sendSignOfLife: (leader, term, round) => void this.transmit(leader, { type: 'signOfLife', term, round }),
      },
      decided: (index, command) => owner.decided(index, command),
    })
  }

  get status(): EngineStatus {
    return this.engine.status
  }

  /**
   * Sends a message to a peer, and returns false if it was dropped. A member that has found its data directory to be an
   * older copy (`reverted`) sends nothing, because it may have forgotten its votes.
   */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    return this.state.lifecycle.type !== 'reverted' && this.links.transmit(to, message)
  }

  /** Tells the client of a write or a read that its request has failed. */
  fail(context: Context, error: Failure): void {
    this.machine.fail(context, error)
    this.hooks.failed?.(error)
  }

  diskFailed(error: DiskError): void {
    this.halt(diskHalt(error))
  }
}
