import type { Scripted } from '../exercise.ts'
import { among } from '../script.ts'
import type { Message, State } from './contract.ts'
import {
  completePhaseOne,
  getChosen,
  hasDecided,
  highestBallotSent,
  propose,
  retryHint,
  runUntilDecided,
  type PaxosScript,
} from './moves.ts'

// The scripts for stages 2 and 3 of the Paxos exercise. Each script leads a student's nodes, named a to e, into a
// situation that invites one particular mistake. A script itself asserts only that the nodes make progress. The mistake
// is caught by the rules of its stage, which are checked after every step of every node.
//
// Nothing happens in the cluster unless the script asks for it. In these moves, the first node can reach only the other
// nodes that are named:
// - `propose(script, 'a', 'red')` gives node a a value. Its prepare messages stay in flight.
// - `completePhaseOne(script, 'a', 'b')` runs until a has its promises. Its accept messages stay in flight.
// - `getChosen(script, 'a', 'red', 'b')` gets "red" accepted by a and b. Node b does not learn that it is chosen.
// - `runUntilDecided(script, 'a', 'b')` runs until a has decided.
//
// `script.deliver(among('a', 'b'))` delivers the messages within that group, and loses the others. `script.deliverLate`
// delivers messages that were sent earlier, late or as duplicates. `script.note` tells the student what happens next.

type Scripts = readonly Scripted<State, Message>[]

/** Leaves a with "red" from an older ballot, while b and c have chosen "blue". */
function overtakeRedWithBlue(script: PaxosScript): void {
  script.note('a completes phase 1 for "red", but its accept reaches no other node.')
  propose(script, 'a', 'red')
  completePhaseOne(script, 'a', 'b')

  script.note('c gets "blue" chosen with b, in a higher ballot.')
  getChosen(script, 'c', 'blue', 'b')
}

/** An acceptor gets an old ballot's accept after it has promised a higher one. It may restart in between. */
function lateAccept(script: PaxosScript, { restarts }: { readonly restarts: boolean }): void {
  script.note('a completes phase 1 for "red" with b, but its accept is delayed.')
  propose(script, 'a', 'red')
  completePhaseOne(script, 'a', 'b')

  script.note('c completes phase 1 for "blue" with b, in a higher ballot.')
  propose(script, 'c', 'blue')
  completePhaseOne(script, 'c', 'b')

  script.note(`${restarts ? 'b restarts. ' : ''}A duplicate of a’s prepare reaches b, and then a’s accept.`)
  if (restarts) script.restart('b')
  script.deliverLate([...script.sent('a', 'prepare', 'b'), ...script.sent('a', 'accept', 'b')])
  script.deliver(({ from, to }) => from === 'b' && to === 'a')

  script.note('c’s accept reaches b.')
  script.deliverLate(script.sent('c', 'accept', 'b'))
  runUntilDecided(script, 'c', 'b')
}

/** A second proposer meets an acceptor of the chosen value. With `restarts`, that acceptor has restarted. */
function secondProposer(script: PaxosScript, { restarts }: { readonly restarts: boolean }): void {
  script.note('a gets "red" chosen with b.')
  getChosen(script, 'a', 'red', 'b')

  script.note(`${restarts ? 'b restarts. ' : ''}c proposes "blue", and can reach only b.`)
  if (restarts) script.restart('b')
  propose(script, 'c', 'blue')
  runUntilDecided(script, 'c', 'b')
}

/** Stage 2: several proposers compete. */
export const competitionScripts: Scripts = [
  {
    name: 'second-proposer',
    title: 'A later proposer adopts the chosen value',
    nodes: 3,
    play: (script) => secondProposer(script, { restarts: false }),
  },
  {
    name: 'late-accept',
    title: 'An acceptor keeps its promise',
    nodes: 3,
    play: (script) => lateAccept(script, { restarts: false }),
  },
  {
    name: 'highest-last',
    title: 'The highest ballot wins if it is reported last',
    nodes: 3,
    play(script) {
      overtakeRedWithBlue(script)

      script.note('a tries again, and can reach b.')
      runUntilDecided(script, 'a', 'b')
    },
  },
  {
    name: 'highest-first',
    title: 'The highest ballot wins if it is reported first',
    nodes: 3,
    play(script) {
      overtakeRedWithBlue(script)

      script.note('b proposes "green", and can reach a.')
      propose(script, 'b', 'green')
      runUntilDecided(script, 'b', 'a')
    },
  },
  {
    name: 'late-promise',
    title: 'A promise for an earlier ballot does not count',
    nodes: 3,
    play(script) {
      overtakeRedWithBlue(script)
      const firstPromises = script.sent('b', 'promise', 'a')
      const ballot = highestBallotSent(script, 'accept')

      script.note('a tries again with a higher ballot. Then a duplicate of b’s first promise arrives.')
      script.run({
        clocks: ['a'],
        network: among('a', 'b'),
        until: () => highestBallotSent(script, 'prepare', ['a']) > ballot || hasDecided(script, 'a'),
        otherwise: `a did not try a ballot above ${ballot}.`,
        hint: retryHint,
      })

      script.deliverLate(firstPromises)
      runUntilDecided(script, 'a', 'b')
    },
  },
  {
    name: 'extra-promise',
    title: 'A ballot keeps its value in phase 2',
    nodes: 3,
    play(script) {
      overtakeRedWithBlue(script)

      script.note('c’s prepare now reaches a, whose promise reports "red".')
      script.deliverLate(script.sent('c', 'prepare', 'a'))
      script.deliver(among('a', 'c'))
    },
  },
  {
    name: 'missed-prepare',
    title: 'Accepting a ballot also promises it',
    nodes: 5,
    play(script) {
      script.note('a completes phase 1 for "red" with b and c. Its accept messages are delayed.')
      propose(script, 'a', 'red')
      completePhaseOne(script, 'a', 'b', 'c')

      script.note('e completes phase 1 for "blue" with c and d. Its accept reaches b, which missed the prepare, and d.')
      propose(script, 'e', 'blue')
      completePhaseOne(script, 'e', 'c', 'd')
      script.deliver(among('e', 'b', 'd'))

      // "blue" is now chosen by b, d and e. If b has not raised its promise, it replaces "blue" with the older "red".
      script.note('a’s old accept reaches b. Then a tries again with b and c.')
      script.deliverLate(script.sent('a', 'accept', 'b'))
      runUntilDecided(script, 'a', 'b', 'c')
    },
  },
  {
    name: 'mixed-ballots',
    title: 'Acceptances in different ballots do not add up',
    nodes: 5,
    play(script) {
      script.note('a proposes "red", which only a and b accept.')
      propose(script, 'a', 'red')
      completePhaseOne(script, 'a', 'b', 'c')
      script.deliver(among('a', 'b'))

      script.note('e proposes "blue" in a higher ballot, which only e accepts.')
      propose(script, 'e', 'blue')
      completePhaseOne(script, 'e', 'c', 'd')

      script.note('a tries "red" again in a still higher ballot, which only a and c accept.')
      completePhaseOne(script, 'a', 'c', 'd')
      script.deliver(among('a', 'c'))

      // Three of five have now accepted "red", but in two different ballots, so it is not chosen:
      //
      //   first ballot    "red"    a, b
      //   second ballot   "blue"   e
      //   third ballot    "red"    a, c
      //
      // Among b, d and e, "blue" has the highest ballot. If a has decided "red", e now decides differently.
      script.note('e tries again with b and d.')
      runUntilDecided(script, 'e', 'b', 'd')
    },
  },
]

/** Stage 3: nodes restart, and keep only what they have persisted. */
export const persistenceScripts: Scripts = [
  {
    name: 'restart-promised',
    title: 'A promise survives a restart',
    nodes: 3,
    play: (script) => lateAccept(script, { restarts: true }),
  },
  {
    name: 'restart-accepted',
    title: 'An accepted proposal survives a restart',
    nodes: 3,
    play: (script) => secondProposer(script, { restarts: true }),
  },
  {
    name: 'restart-proposer',
    title: 'A ballot is not reused after a restart',
    nodes: 3,
    play(script) {
      script.note('a proposes "red", and restarts before it has received any message, even its own.')
      // Unlike the helper `propose`, this lets no time pass, so the crash comes immediately after the proposal.
      script.propose('a', 'red')
      script.crash('a')
      script.deliver(among('a', 'b'))
      script.start('a')

      script.note('A client proposes "blue" at a.')
      propose(script, 'a', 'blue')
      runUntilDecided(script, 'a', 'b')
    },
  },
]
