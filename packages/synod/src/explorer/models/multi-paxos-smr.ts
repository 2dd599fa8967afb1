// A port of the specification MultiPaxos-SMR from the TLA+ examples, for comparing state counts with those of TLC, the
// model checker of TLA+. The field names are the specification's, in which `bal` is short for ballot.
//
// A state consists of the replicas (`processes`), the clients (`shared`), and every message that was ever sent. Most
// functions below are one action of replica `i`. They return the action's `Effect`, or undefined if it is not enabled.

import type { Change, Model, ModelRenaming, ModelState } from '../model.ts'
import { permutations } from '../symmetry.ts'

/** A command's name, such as `write 1` or `read 1`. A write stores its own name as the register's value. */
type Command = string

/** A replica's last vote in one slot. Ballot 0 means that it has not voted. */
interface Vote {
  readonly ballot: number
  readonly command: Command | undefined
}

/** One slot of a replica's log. */
interface Instance {
  /**
   * A slot is `accepting` while a command is being voted on. If the leader changes before the commit, the slot becomes
   * `preparing`, until a leader proposes a command for it again.
   */
  readonly status: 'empty' | 'preparing' | 'accepting' | 'committed'
  readonly command: Command | undefined
  readonly voted: Vote
}

interface Replica {
  /** The index of the replica that this one regards as the leader. */
  readonly leader: number | undefined
  /** The value of the last write. */
  readonly value: Command | undefined
  /** How many slots the replica knows to be committed. */
  readonly commitUpTo: number
  /** The ballot that this replica has prepared as a leader. It is 0 until a majority has replied. */
  readonly balPrepared: number
  /** The highest ballot that the replica has seen. */
  readonly balMaxKnown: number
  /** The log, which has one slot for each command. */
  readonly instances: readonly Instance[]
  /** Set once all commands have been answered. The replica then takes no further action. */
  readonly done: boolean
}

/** The events that clients see. `was` is the register's value before the command. */
type Observed =
  | { readonly type: 'request'; readonly command: Command }
  | { readonly type: 'answer'; readonly command: Command; readonly was: Command | undefined }

interface Clients {
  /** The commands that have not been answered yet. */
  readonly pending: readonly Command[]
  readonly observed: readonly Observed[]
}

type Message =
  | { readonly type: 'prepare'; readonly source: number; readonly ballot: number }
  | { readonly type: 'prepareReply'; readonly source: number; readonly ballot: number; readonly votes: readonly Vote[] }
  | {
      readonly type: 'accept'
      readonly source: number
      readonly ballot: number
      readonly slot: number
      readonly command: Command | undefined
    }
  | { readonly type: 'acceptReply'; readonly source: number; readonly ballot: number; readonly slot: number }
  | { readonly type: 'commitNotice'; readonly upTo: number }

type State = ModelState<Replica, Clients, Message>

/** What an action changes: `process: [i, next]` replaces a replica, `shared` the clients, and `sends` adds messages. */
type Effect = Change<Replica, Clients, Message>

export interface MultiPaxosBounds {
  readonly replicas: number
  readonly writes: number
  readonly reads: number
  /** The highest ballot, counting from 1. */
  readonly maxBallot: number
}

/**
 * MultiPaxos-SMR from the TLA+ examples: a replicated register whose clients send each command once. It uses symmetry
 * reduction over the replicas. A leader handles all replies in one step, and each ballot is prepared once.
 */
export function multiPaxosSmr({
  replicas,
  writes,
  reads,
  maxBallot,
}: MultiPaxosBounds): Model<Replica, Clients, Message> {
  const commands = [...commandNames('write', writes), ...commandNames('read', reads)]
  const majority = Math.floor(replicas / 2) + 1

  const empty: Instance = { status: 'empty', command: undefined, voted: { ballot: 0, command: undefined } }
  const fresh: Replica = {
    leader: undefined,
    value: undefined,
    commitUpTo: 0,
    balPrepared: 0,
    balMaxKnown: 0,
    instances: commands.map(() => empty),
    done: false,
  }

  return {
    initial: [
      {
        processes: Array.from({ length: replicas }, () => fresh),
        shared: { pending: commands, observed: [] },
        messages: [],
      },
    ],
    // `take` declares each action that is enabled in this state, with its name and its effect.
    actions(state, take) {
      const { pending, observed } = state.shared
      // Every command has been requested and answered, which makes two observed events each.
      const isOver = pending.length === 0 && observed.length === 2 * commands.length

      for (const [i, replica] of state.processes.entries()) {
        if (replica.done) continue
        if (isOver) {
          take(`${i} is done`, { process: [i, { ...replica, done: true }] })
          continue
        }

        for (let ballot = replica.balMaxKnown + 1; ballot <= maxBallot; ballot++) {
          const change = becomeLeader(state, i, ballot)
          if (change !== undefined) take(`${i} campaigns in ${ballot}`, change)
        }

        for (const message of state.messages) {
          const change = handleAsFollower(replica, i, message)
          if (change !== undefined) take(`${i} receives ${message.type}`, change)
        }

        const finishPreparing = handlePrepareReplies(state, i, majority)
        if (finishPreparing !== undefined) take(`${i} is prepared`, finishPreparing)

        const propose = takeRequest(state, i)
        if (propose !== undefined) take(`${i} takes a request`, propose)

        const commit = handleAcceptReplies(state, i, majority)
        if (commit !== undefined) take(`${i} commits`, commit)
      }
    },
    // The first permutation is the one that changes nothing.
    symmetry: permutations(replicas).slice(1).map(renaming),
  }
}

function commandNames(kind: string, count: number): Command[] {
  return Array.from({ length: count }, (_, i) => `${kind} ${i + 1}`)
}

/** When the leader changes, each slot that was being accepted goes back to being prepared. */
function prepareAgain(instances: readonly Instance[]): Instance[] {
  return instances.map((instance) =>
    instance.status === 'accepting' ? { ...instance, status: 'preparing' } : instance,
  )
}

function votesOf({ instances }: Replica): Vote[] {
  return instances.map(({ voted }) => voted)
}

function withChange(instances: readonly Instance[], slot: number, change: Partial<Instance>): Instance[] {
  return instances.map((instance, i) => (i === slot ? { ...instance, ...change } : instance))
}

/**
 * The replica tries to become leader in a ballot, and replies to its own prepare message. In a real system, no two
 * replicas use the same ballot. The model achieves that by allowing only ballots that no one has prepared yet.
 */
function becomeLeader({ processes, messages }: State, i: number, ballot: number): Effect | undefined {
  const replica = processes[i]
  if (replica === undefined || replica.leader === i) return undefined
  if (messages.some((message) => message.type === 'prepare' && message.ballot === ballot)) return undefined

  const instances = prepareAgain(replica.instances)
  return {
    process: [i, { ...replica, leader: i, balPrepared: 0, balMaxKnown: ballot, instances }],
    sends: [
      { type: 'prepare', source: i, ballot },
      { type: 'prepareReply', source: i, ballot, votes: votesOf(replica) },
    ],
  }
}

/** How a follower handles one message. */
function handleAsFollower(replica: Replica, i: number, message: Message): Effect | undefined {
  switch (message.type) {
    case 'prepare': {
      const { source, ballot } = message
      if (ballot <= replica.balMaxKnown) return undefined

      const instances = prepareAgain(replica.instances)
      return {
        process: [i, { ...replica, leader: source, balMaxKnown: ballot, instances }],
        sends: [{ type: 'prepareReply', source: i, ballot, votes: votesOf(replica) }],
      }
    }
    case 'accept': {
      const { source, ballot, slot, command } = message
      const votedBallot = replica.instances[slot]?.voted.ballot ?? 0
      if (ballot < replica.balMaxKnown || ballot <= votedBallot) return undefined

      const instances = withChange(replica.instances, slot, {
        status: 'accepting',
        command,
        voted: { ballot, command },
      })
      return {
        process: [i, { ...replica, leader: source, balMaxKnown: ballot, instances }],
        sends: [{ type: 'acceptReply', source: i, ballot, slot }],
      }
    }
    case 'commitNotice':
      // Slots are committed in order, so only the notice for the next one applies. A leader commits by itself.
      if (replica.leader === i || message.upTo !== replica.commitUpTo + 1) return undefined
      return commitNextSlot(replica, i)
    case 'prepareReply':
    case 'acceptReply':
      return undefined
  }
}

/** Commits the first uncommitted slot and applies its command, provided that the slot is being accepted. */
function commitNextSlot(replica: Replica, i: number): { process: readonly [number, Replica] } | undefined {
  const slot = replica.commitUpTo
  const instance = replica.instances[slot]
  if (instance?.status !== 'accepting') return undefined

  const value = instance.command?.startsWith('write') === true ? instance.command : replica.value
  const instances = withChange(replica.instances, slot, { status: 'committed' })
  return { process: [i, { ...replica, instances, commitUpTo: slot + 1, value }] }
}

/** Once a majority has promised, the leader proposes each slot's highest voted command again. */
function handlePrepareReplies({ processes, messages }: State, i: number, majority: number): Effect | undefined {
  const replica = processes[i]
  if (replica?.leader !== i || replica.balPrepared !== 0) return undefined

  const ballot = replica.balMaxKnown
  const replies = messages.flatMap((message) =>
    message.type === 'prepareReply' && message.ballot === ballot ? [message.votes] : [],
  )
  if (replies.length < majority) return undefined

  const instances = replica.instances.map((instance, slot): Instance => {
    const command = highestVoted(replies.flatMap((votes) => votes[slot] ?? []))
    // A slot is proposed again if the leader had it in progress, or if only other replicas have voted in it.
    const isProposedAgain = instance.status === 'preparing' || (instance.status === 'empty' && command !== undefined)
    return { ...instance, status: isProposedAgain ? 'accepting' : instance.status, command }
  })

  return {
    process: [i, { ...replica, balPrepared: ballot, instances }],
    sends: instances.flatMap(({ status, command }, slot) =>
      status === 'accepting' ? [{ type: 'accept', source: i, ballot, slot, command } as const] : [],
    ),
  }
}

/** Returns the command of the vote with the highest ballot, or undefined if no replica has voted. */
function highestVoted(votes: readonly Vote[]): Command | undefined {
  const highest = votes.reduce((peak, vote) => (vote.ballot > peak.ballot ? vote : peak))
  return highest.ballot === 0 ? undefined : highest.command
}

/** A prepared leader takes a pending command that is not in its log yet, and proposes it in its first empty slot. */
function takeRequest({ processes, shared }: State, i: number): Effect | undefined {
  const replica = processes[i]
  if (replica?.leader !== i || replica.balPrepared !== replica.balMaxKnown) return undefined

  const slot = replica.instances.findIndex(({ status }) => status === 'empty')
  const command = shared.pending.find(
    (candidate) => !replica.instances.some((instance) => instance.command === candidate),
  )
  if (slot < 0 || command === undefined) return undefined

  const ballot = replica.balPrepared
  const instances = withChange(replica.instances, slot, { status: 'accepting', command, voted: { ballot, command } })
  return {
    process: [i, { ...replica, instances }],
    shared: { ...shared, observed: withObserved(shared.observed, { type: 'request', command }) },
    sends: [
      { type: 'accept', source: i, ballot, slot, command },
      { type: 'acceptReply', source: i, ballot, slot },
    ],
  }
}

/** Once a majority has accepted the next slot, the leader commits it and responds to the client. */
function handleAcceptReplies({ processes, shared, messages }: State, i: number, majority: number): Effect | undefined {
  const replica = processes[i]
  if (replica?.leader !== i || replica.balPrepared !== replica.balMaxKnown) return undefined

  const slot = replica.commitUpTo
  const replies = messages.filter(
    (message) => message.type === 'acceptReply' && message.slot === slot && message.ballot === replica.balPrepared,
  )
  if (replies.length < majority) return undefined

  const change = commitNextSlot(replica, i)
  if (change === undefined) return undefined

  const command = replica.instances[slot]?.command ?? ''
  const pending = shared.pending.filter((other) => other !== command)
  const observed = withObserved(shared.observed, { type: 'answer', command, was: replica.value })
  return { ...change, shared: { pending, observed }, sends: [{ type: 'commitNotice', upTo: slot + 1 }] }
}

/** Appends an event, unless it was already observed. */
function withObserved(observed: readonly Observed[], event: Observed): readonly Observed[] {
  const text = JSON.stringify(event)
  return observed.some((other) => JSON.stringify(other) === text) ? observed : [...observed, event]
}

/** Renames each replica i to `order[i]`, for symmetry reduction. */
function renaming(order: readonly number[]): ModelRenaming<Replica, Clients, Message> {
  const number = (replica: number): number => order[replica] ?? replica
  return {
    number,
    process: (replica) => (replica.leader === undefined ? replica : { ...replica, leader: number(replica.leader) }),
    shared: (shared) => shared,
    message: (message) => ('source' in message ? { ...message, source: number(message.source) } : message),
  }
}
