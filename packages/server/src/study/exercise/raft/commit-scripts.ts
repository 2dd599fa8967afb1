import type { Scripted } from '../exercise.ts'
import type { Message, State } from './contract.ts'
import { commit, elect, replicate, replicateUpTo, type RaftScript } from './moves.ts'

// The scripts for stage 4 of the Raft exercise, which tempt a student's leader to commit an entry from an earlier term.
// The rule `commitOwnTerm` catches that mistake. `script.note` tells the student what happens next.
//
// In each move, such as `elect(script, 'a', 'b', 'c')`, the first node can reach only the other nodes that are named.
// `script.runFor` lets some milliseconds pass at the nodes in `clocks`.

type Scripts = readonly Scripted<State, Message>[]

/**
 * Plays parts (a) to (c) of Figure 8 in the Raft paper. In the end, a majority stores "x", an entry from an earlier
 * term of the leader a. But "x" is not committed: node e has a conflicting entry from a later term, and can still be
 * elected.
 */
function spreadOldEntry(script: RaftScript): void {
  script.note('a is elected, replicates "x" to b only, and restarts.')
  elect(script, 'a', 'b', 'c')
  script.propose('a', 'x')
  replicate(script, 'a', 'b')
  const indexOfX = script.state('a').log.length
  script.restart('a')

  script.note('e is elected by c and d. It appends "y", which reaches nobody, and restarts.')
  elect(script, 'e', 'c', 'd')
  script.propose('e', 'y')
  script.restart('e')

  script.note('a is elected again, and appends "z".')
  elect(script, 'a', 'b', 'c')
  script.propose('a', 'z')

  script.note('a’s requests are cut short after "x". So b and c have "x", but no entry of a’s new term.')
  for (const id of ['b', 'c']) replicateUpTo(script, indexOfX, 'a', id)
  // A leader may update its commitIndex on a timer, so give it the time to commit "x" by mistake.
  script.runFor(100, { clocks: ['a'] })
}

/** Stage 4: a leader commits entries from earlier terms only together with one from its own. */
export const commitScripts: Scripts = [
  {
    name: 'figure-8',
    title: 'A majority does not commit an old entry',
    nodes: 5,
    play(script) {
      spreadOldEntry(script)

      script.note('a is cut off. c and d elect e, because its last entry has a later term than "x".')
      elect(script, 'e', 'c', 'd')
      commit(script, 'w', 'e', 'b', 'c', 'd')
    },
  },
  {
    name: 'indirect-commit',
    title: 'A new entry commits the old ones before it',
    nodes: 5,
    play(script) {
      spreadOldEntry(script)

      script.note('a gets the command "w", and replicates its whole log to b and c.')
      commit(script, 'w', 'a', 'b', 'c')
    },
  },
]
