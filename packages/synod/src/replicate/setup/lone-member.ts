/**
 * A _lone_ member is a cluster of one that opens no port for peers, and does not keep its process alive. Its directory
 * is that of an ordinary member, which can be started with a name and a real address later.
 *
 * @module
 */
import type { Addresses, AddressOptions } from '../../runtime/member-addresses.ts'
import { loneName } from '../base/names.ts'

/** The options that select a lone member. Users cannot pass these by accident, because they may not name the port 0. */
export const loneMember: Pick<AddressOptions, 'node' | 'members'> = {
  node: loneName,
  members: { [loneName]: 'localhost:0' },
}

export const loneUrl = 'http://localhost:0'

export const loneAddresses: Addresses = {
  urls: { [loneName]: loneUrl },
  listen: { host: 'localhost', port: 0, secure: false },
}

export function isLone({ members }: Pick<AddressOptions, 'members'>): boolean {
  return members === loneMember.members
}
