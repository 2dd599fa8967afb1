import type { Command, Effect, Instance, Message, Observed, Replica, State, Vote } from './multi-paxos-smr-state.ts'

// The actions of the model MultiPaxos-SMR. Each exported function is one action of replica `i`. It returns the action's
// `Effect`, or undefined if it is not enabled. In an effect, `process: [i, next]` replaces the replica, `shared`
// replaces the clients, and `sends` adds messages. Messages are never removed.
//
// The field names are those of the TLA+ specification. `instances` is a replica's log, `balMaxKnown` is the highest
// ballot that it has seen, and `balPrepared` is the ballot that a majority has promised to it as a leader, or 0.
// `commitUpTo` counts its committed slots, and so is also the index of the next slot to commit.
//
// The replicated state is one register, `value`. A command is just a name, such as `write 1` or `read 1`, and a write
// stores its own name. `shared.observed` lists the requests and responses that the clients have seen.

/** When the leader changes, each slot that was being accepted goes back to being prepared. */
function prepareAgain(instances: readonly Instance[]): Instance[] {
  return instances.map((instance) =>
    instance.status === 'accepting' ? { ...instance, status: 'preparing' } : instance,
  )
}

function votesOf({ instances }: Replica): Vote[] {
  return instances.map(({ voted }) => voted)
}

/** Returns a copy of the log in which one slot is changed. */
function withChange(instances: readonly Instance[], slot: number, change: Partial<Instance>): Instance[] {
  return instances.map((instance, i) => (i === slot ? { ...instance, ...change } : instance))
}

/**
 * The replica tries to become leader in a ballot, and replies to its own prepare message. In a real system, no two
 * replicas use the same ballot. The model achieves that by allowing only ballots that no one has prepared yet.
 */
export function becomeLeader({ processes, messages }: State, i: number, ballot: number): Effect | undefined {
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
export function handleAsFollower(replica: Replica, i: number, message: Message): Effect | undefined {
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
export function handlePrepareReplies({ processes, messages }: State, i: number, majority: number): Effect | undefined {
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
export function takeRequest({ processes, shared }: State, i: number): Effect | undefined {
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
export function handleAcceptReplies(
  { processes, shared, messages }: State,
  i: number,
  majority: number,
): Effect | undefined {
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
  // The response has the register's value from before the command.
  const observed = withObserved(shared.observed, { type: 'answer', command, was: replica.value })
  return { ...change, shared: { pending, observed }, sends: [{ type: 'commitNotice', upTo: slot + 1 }] }
}

/** Appends an event, unless it was already observed. */
function withObserved(observed: readonly Observed[], event: Observed): readonly Observed[] {
  const text = JSON.stringify(event)
  return observed.some((other) => JSON.stringify(other) === text) ? observed : [...observed, event]
}
