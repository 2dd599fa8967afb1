// A leader of Raft or Multi-Paxos keeps a progress record for each peer, in `state.progress`. Two fields of that record
// were renamed after their release, and programs may still use the former names:
//
//     progress.parting       is now  progress.removedPeer
//     progress.parting.left  is now  progress.removedPeer.timeoutsLeft
//
// The adapters of both engines use this file to add the former names as aliases.

import { formerNames } from './former-names.ts'

/** The part of a progress record that both protocols share. `removedPeer` is set for a peer that has been removed. */
interface Progress {
  removedPeer?: { timeoutsLeft: number } | undefined
}

type RemovedPeer<Current extends Progress> = NonNullable<Current['removedPeer']> & {
  /** @deprecated Use `timeoutsLeft`. */
  left?: number
}

/** A protocol's progress record, with the two former names. */
export type WithParting<Current extends Progress> = Current & {
  removedPeer?: RemovedPeer<Current> | undefined
  /** @deprecated Use `removedPeer`. */
  parting?: RemovedPeer<Current> | undefined
}

const addLeftAlias = formerNames({ left: 'timeoutsLeft' })

/**
 * Returns a function that adds the aliases to those progress records of a state that lack them. `renamed` lists the
 * protocol's further aliases, from the former name to the present one.
 */
export function progressAliases(
  renamed: Readonly<Record<string, string>>,
): (state: { readonly progress: Readonly<Record<string, Progress>> }) => void {
  const addRecordAliases = formerNames({ ...renamed, parting: 'removedPeer' }) as (progress: object) => void
  return (state) => {
    // The model checker works on clones of the state. A clone has lost all aliases, and adding them to its records
    // would only slow the search. Both protocols give their state the alias `heard`, so a state without it is a clone.
    const stateHasAliases = Object.hasOwn(state, 'heard')
    if (!stateHasAliases) return

    for (const progress of Object.values(state.progress)) {
      const { removedPeer } = progress
      if (!Object.hasOwn(progress, 'parting')) addRecordAliases(progress)
      if (removedPeer !== undefined && !Object.hasOwn(removedPeer, 'left')) addLeftAlias(removedPeer)
    }
  }
}
