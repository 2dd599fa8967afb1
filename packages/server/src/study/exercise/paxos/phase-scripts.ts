import type { Scripted } from '../exercise.ts'
import { among } from '../script.ts'
import type { Message, State } from './contract.ts'
import { completePhaseOne, propose, runUntilDecided } from './moves.ts'

// The scripts for stage 1 of the Paxos exercise. Each leads a student's nodes, named a to d, into a situation that
// invites one particular mistake. The rules in phase-rules.ts, which are checked after every step, catch that mistake.
//
// Nothing happens in the cluster unless the script asks for it:
// - `propose(script, 'a', 'red')` gives node a a value. Its prepare messages stay in flight.
// - `completePhaseOne(script, 'a', 'b')` runs until a has its promises, while it can reach only b. Its accept messages
//   stay in flight. `runUntilDecided` does the same until a has decided.
// - `script.deliver(among('a', 'b'))` delivers the messages within that group, and loses the others. So `among('a')`
//   loses all but those from a to itself.
// - `script.deliverLate` delivers messages that were sent earlier, late or as duplicates.

type Scripts = readonly Scripted<State, Message>[]

/** Stage 1: a single proposer runs both phases. */
export const phaseScripts: Scripts = [
  {
    name: 'first-value',
    title: 'A proposer and a majority choose a value',
    nodes: 3,
    play(script) {
      script.note('A client proposes "red" at a, which can reach b, but not c.')
      propose(script, 'a', 'red')
      completePhaseOne(script, 'a', 'b')
      runUntilDecided(script, 'a', 'b')
    },
  },
  {
    name: 'retry',
    title: 'A proposer retries after lost messages',
    nodes: 3,
    play(script) {
      script.note('a proposes "red". Its first prepare messages are lost.')
      propose(script, 'a', 'red')
      script.deliver(among('a'))
      completePhaseOne(script, 'a', 'b', 'c')

      script.note('Its first accept messages are lost too.')
      script.deliver(among('a'))
      runUntilDecided(script, 'a', 'b', 'c')
      script.deliver(among('a', 'b', 'c'))
    },
  },
  {
    name: 'duplicates',
    title: 'A duplicated response counts once',
    // A majority of four is three, so a and b make one only if b counts twice.
    nodes: 4,
    play(script) {
      script.note('a’s prepare reaches only b, whose promise arrives twice.')
      propose(script, 'a', 'red')
      script.deliver(among('a', 'b'))
      script.deliverLate(script.sent('b', 'promise', 'a'))

      script.note('a completes phase 1. Its accept reaches only b, whose response arrives twice.')
      completePhaseOne(script, 'a', 'b', 'c')
      script.deliver(among('a', 'b'))
      script.deliverLate(script.sent('b', 'accepted', 'a'))
    },
  },
]
