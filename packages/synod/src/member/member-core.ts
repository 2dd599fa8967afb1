import { assert } from '../core/index.ts'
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
} from '../core/index.ts'
import { ApplyTime } from './apply-time.ts'
import { DeferredMessages } from './deferred-messages.ts'
import { diskHalt } from './disk/directory.ts'
import { SyncAllowances } from './disk/sync-allowances.ts'
import { expectedSyncTime, SyncTimes } from './disk/sync-times.ts'
import { Effects } from './effects.ts'
import { MemberCounters } from './member-counters.ts'
import type { MemberHooks, MemberParts } from './member-parts.ts'
import type { MemberOptions } from './options.ts'
import { PeerLinks } from './peer-links.ts'
import type { PeerMessage } from './peer-messages.ts'
import { Sequences } from './sequences.ts'
import { MemberState } from './states.ts'
import { Timers } from './timers.ts'

/** The callbacks into `Member`, for actions that involve several of its parts. */
interface Owner<Durable> {
  /** Appends a record to the journal, and returns the number of records so far. */
  append(record: Durable): number
  decided(index: Index, command: Command): void
  mayPromote(learner: NodeId): boolean
  readonly reserveEpoch: (epoch: number, done: () => void) => void
  readonly afterEngineCall: () => void
  readonly scheduleFlush: () => void
  readonly halt: (reason: Halt) => void
}

/**
 * The engine, and the services that all parts of a member share: timers, links, counters and so on. `Member` creates it
 * first, and passes it to each part. A part declares the services that it uses with `Pick<MemberCore, …>`.
 *
 * No part can be reached from here: one that needs another gets it as an argument of its constructor.
 */
export class MemberCore<Context = unknown, Message = unknown, Durable = unknown> {
  readonly state: MemberState = new MemberState()
  readonly counters: MemberCounters = new MemberCounters()
  readonly ports: Ports
  readonly options: MemberOptions
  readonly machine: StateMachine<Context>
  readonly hooks: MemberHooks<Context>
  readonly timers: Timers
  readonly applyTime: ApplyTime
  readonly sequences: Sequences
  readonly links: PeerLinks<Message>
  readonly syncTimes: SyncTimes
  readonly syncAllowances: SyncAllowances
  readonly deferredMessages: DeferredMessages<Message>
  readonly effects: Effects<Message, Durable>
  readonly engine: LogEngine<unknown, Message, Durable>
  readonly faultModel: FaultModel
  /** If set, a snapshot is identified by the digest of the whole state, so it is never incremental. */
  readonly digests: Digests | undefined
  /** Must follow a call into the engine, unless the member is handling a message, a timer or the end of a tick. */
  readonly afterEngineCall: () => void
  readonly scheduleFlush: () => void
  readonly halt: (reason: Halt) => void

  constructor(parts: MemberParts<Message, Durable, Context>, owner: Owner<Durable>) {
    const { ports, options, codec } = parts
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
    this.syncAllowances = new SyncAllowances(this.syncTimes, options.electionTimeout)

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
      // Messages with entries travel on the `bulk` channel, and heartbeats on the `urgent` one.
      supersedes: (message) => codec.urgency(message) === 'bulk',
      transmit: (to, message) => {
        if (this.transmit(to, { type: 'protocol', message })) return true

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
        this.syncAllowances.reset(timer)
        timers.set(timers.engine.name(timer), delay)
      },
      clearTimer: (timer) => timers.clear(timers.engine.name(timer)),
      random: () => ports.random(),
      links: this.links,
      mayPromote: (learner) => owner.mayPromote(learner),
      syncs: {
        isSyncSlow: () => this.effects.durable < this.effects.appended && expectedSyncTime(this.syncTimes.own) > 0,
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

  /** Returns false if the message was dropped. A member whose directory proved to be an older copy sends nothing. */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    return this.state.lifecycle.type !== 'reverted' && this.links.transmit(to, message)
  }

  /** Ends an operation or a read without a result. */
  fail(context: Context, error: Failure): void {
    this.machine.fail(context, error)
    this.hooks.failed?.(error)
  }

  diskFailed(error: DiskError): void {
    this.halt(diskHalt(error))
  }
}
