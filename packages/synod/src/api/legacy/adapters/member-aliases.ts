import { formerNames } from './former-names.ts'

// Programs that were written for the first release use the former names of a member's parts, and of their methods. The
// exported `Member` keeps those names working with the aliases in this file.

/**
 * The parts of a member that had other names in the first release. Each key is the part's name in that release, and
 * each value maps the former names of its fields and methods to the present ones. For example, `member.circle.look()`
 * is now `member.membership.peerSet.refresh()`.
 */
const renamed = {
  news: { due: 'sendDue' },
  acquaintances: {
    adopt: 'restore',
    known: 'checkDisk',
    contradicted: 'forgetMismatches',
    removed: 'membersRemoved',
    welcomed: 'handshakeAccepted',
  },
  circle: { hears: 'acceptsMessagesFrom', look: 'refresh', met: 'peerWelcomed', farewell: 'dropRemovedPeers' },
  departure: { leave: 'halt' },
  publication: { say: 'set', consider: 'publishIfNew', insist: 'retry' },
  room: {
    here: 'hasSpaceHere',
    unquestioned: 'noneReportedFull',
    changed: 'journalChanged',
    isFull: 'peerIsFull',
    forWrites: 'allowsWrites',
    mayTell: 'shouldReport',
  },
  syncs: { took: 'onDuration', underWay: 'begin', isSlow: 'handleTimeout' },
  upkeep: { begin: 'snapshotBegan', opened: 'removeSuperseded', taken: 'snapshotTaken', relyOn: 'deleteSuperseded' },
} as const
export type Renamed = typeof renamed

type AddsAliases<Names extends Readonly<Record<string, string>>> = ReturnType<typeof formerNames<Names>>

/**
 * For each part, a function that adds the former names to that part in place, and returns the part. `formerNames`
 * builds such a function from a map of names.
 */
export const addAliases: {
  readonly counters: AddsAliases<{ readonly led: 'leaderChanged' }>
  readonly journal: AddsAliases<{ readonly holder: 'dependencies' }>
} & { readonly [Part in keyof Renamed]: AddsAliases<Renamed[Part]> } = {
  counters: formerNames({ led: 'leaderChanged' }),
  journal: formerNames({ holder: 'dependencies' }),
  news: formerNames(renamed.news),
  acquaintances: formerNames(renamed.acquaintances),
  circle: formerNames(renamed.circle),
  departure: formerNames(renamed.departure),
  publication: formerNames(renamed.publication),
  room: formerNames(renamed.room),
  syncs: formerNames(renamed.syncs),
  upkeep: formerNames(renamed.upkeep),
}
