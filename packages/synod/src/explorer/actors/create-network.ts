import type { Envelopes, Layout, Network } from './network.ts'
import { OrderedNetwork } from './ordered-network.ts'
import { DuplicatingNetwork, MultisetNetwork, SetNetwork } from './set-networks.ts'
import type { NetworkKind } from './system.ts'

// Chooses the implementation for each kind of network that the model checker offers. A state of the model checker is an
// array of integers, called _slots_, and the network keeps the messages in flight in some of them.
//
// `pairs` is the number of ordered pairs of nodes, each of which is a possible sender and recipient.

/** The number of slots that a network needs in each state, apart from the bit set of messages in flight. */
export function slotsOfNetwork(kind: NetworkKind, pairs: number): number {
  switch (kind) {
    case 'set':
    case 'multiset':
      return 0
    // The last delivered message.
    case 'duplicating':
      return 1
    // A queue for each pair of sender and recipient.
    case 'ordered':
      return pairs
  }
}

/** `layout` says which slots belong to the network, and `envelopes` describes the messages behind the IDs in them. */
export function createNetwork(kind: NetworkKind, layout: Layout, envelopes: Envelopes, pairs: number): Network {
  switch (kind) {
    case 'set':
      return new SetNetwork(layout, envelopes)
    case 'duplicating':
      return new DuplicatingNetwork(layout, envelopes)
    case 'multiset':
      return new MultisetNetwork(layout, envelopes)
    case 'ordered':
      return new OrderedNetwork(layout, envelopes, pairs)
  }
}
