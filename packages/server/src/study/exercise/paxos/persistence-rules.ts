import { proposalText } from './contract.ts'
import { earlierUseOfBallot, firstSent, lastStartIndex, type PaxosRule } from './rules.ts'

// The rules of "Paxos Made Simple" for stage 3 of the exercise, in which nodes crash and restart.
//
// A step is one call of a handler at the node `id`. After each, a rule's `check` gets the step and the `history` of all
// nodes' steps, and returns a description of the mistake, or undefined. The student also sees `text` and `source`.

const persistBeforeSending: PaxosRule = {
  source: '§2.5',
  text: 'An acceptor’s promise and accepted proposal must be on disk before it responds. Call env.persist before env.send, and rebuild both in restore.',
  check({ id, sent }) {
    // `durable` is the state that the node would restore from its disk if it crashed just as it sent the message.
    for (const { message, durable } of sent) {
      if (message.type !== 'promise' && message.type !== 'accepted') continue

      const text = `${id} sent ${message.type} for ballot ${message.ballot}, but a crash at that moment would bring it back`
      if (message.type === 'accepted' && (durable.accepted?.ballot ?? 0) < message.ballot)
        return `${text} having accepted ${proposalText(durable.accepted)}.`
      if (durable.promised < message.ballot) return `${text} with promised ${durable.promised}.`
    }
    return undefined
  },
}

const freshBallots: PaxosRule = {
  source: '§2.5',
  text: 'A proposer persists its ballot before it sends prepare, and uses a higher one after a restart. Otherwise old promises could let it propose a second value in the same ballot.',
  check(step, history) {
    const earlierUse = earlierUseOfBallot(step, history)
    if (earlierUse === undefined) return undefined

    // Sending a prepare again is fine, as long as the node has not restarted since the ballot was first used.
    const isSinceRestart = history.indexOf(earlierUse) > lastStartIndex(step, history)
    if (isSinceRestart) return undefined
    return `${step.id} used ballot ${firstSent(step, 'prepare')?.ballot} again after a restart.`
  },
}

/** The rules that stage 3 adds. */
export const persistenceRules: readonly PaxosRule[] = [persistBeforeSending, freshBallots]
