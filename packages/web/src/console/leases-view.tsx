import type { JSX } from 'preact'
import { presentOf, type Cluster } from './cluster.ts'
import { bytesOf, type Base64 } from './bytes.ts'
import { shownKey, typedKey } from './key-text.ts'
import { counted, duration, number } from './format.ts'
import { navigate } from './navigation.ts'
import { KeyLink, MemberLink, Panel, Report, SearchField, Table, Unknown } from './parts.tsx'
import type { Column, ViewProps } from './parts.tsx'
import { hrefOf } from './route.ts'
import { useQuery } from './use-query.ts'

interface Lease {
  /** In hexadecimal. */
  readonly id: string
  readonly ttlSeconds: number
  /** Only the leader tracks expiry, so this is undefined in the console of any other member. */
  readonly remainingSeconds?: number
  readonly keyCount: number
  /** The first few of the lease's keys. */
  readonly keys: readonly Base64[]
}

/**
 * A lock or an election. Each client that wants it creates a key under `name/`, attached to the client's lease. The
 * oldest of these keys is the `holder`, and `waiting` counts the others.
 */
interface Lock {
  readonly name: Base64
  readonly holder: { readonly key: Base64; readonly lease: string; readonly value: Base64; readonly revision: number }
  readonly waiting: number
}

/** The member's response. Its lists may be cut short, so the counts can be higher than their lengths. */
interface Leases {
  readonly leaseCount: number
  /** How many leases match the search. Only the first ones are listed. */
  readonly matches: number
  readonly leases: readonly Lease[]
  readonly lockCount: number
  readonly locks: readonly Lock[]
  /** False if there were too many leases or keys to look at all of them. */
  readonly isComplete: boolean
}

const lockColumns: readonly Column<Lock>[] = [
  // The name links to the lock's folder. It is base64, so it must be decoded to append the slash.
  { title: 'Name', cell: ({ name }) => <KeyLink name={btoa(`${atob(name)}/`)} isPrefix /> },
  {
    title: 'Held by lease',
    cell: ({ holder: { lease } }) => (
      <a href={hrefOf({ view: 'leases', search: lease })}>
        <code>{lease}</code>
      </a>
    ),
  },
  { title: 'Value', cell: ({ holder }) => shownKey(bytesOf(holder.value)) || <span class="soft">empty</span> },
  { title: 'Revision', isNumber: true, cell: ({ holder }) => number(holder.revision) },
  { title: 'Waiting', isNumber: true, cell: ({ waiting }) => number(waiting) },
]

const leaseColumns: readonly Column<Lease>[] = [
  { title: 'ID', cell: ({ id }) => <code>{id}</code> },
  {
    title: 'Keys',
    cell: ({ keys, keyCount }) => (
      <>
        {keys.map((key) => (
          <KeyLink name={key} />
        ))}
        {(keyCount === 0 || keyCount > keys.length) && (
          <span class="soft">{keyCount === 0 ? 'none' : `${number(keyCount)} in total`}</span>
        )}
      </>
    ),
  },
  { title: 'TTL', isNumber: true, cell: ({ ttlSeconds }) => duration(1000 * ttlSeconds) },
  {
    title: 'Remaining',
    isNumber: true,
    cell: ({ remainingSeconds: left }) => (left === undefined ? <Unknown /> : duration(1000 * left)),
  },
]

/** The console's Leases tab: the leases with their keys, and the locks and elections that they hold. */
export function LeasesView({ api, cluster, route: { search = '' } }: ViewProps): JSX.Element {
  // The member expects one character for each byte.
  const parameters = new URLSearchParams({ search: atob(typedKey(search)) })
  const read = async (): Promise<Leases> => api.ask(`leases?${parameters}`, {})
  // A search waits briefly before it starts, because the user may still be typing.
  const query = useQuery(read, { name: search, intervalMs: 2000, delayMs: search === '' ? 0 : 200 })

  const isForbidden = query.error?.status === 403

  return (
    <div class="stack">
      {!isForbidden && (
        <SearchField
          label="Lease ID or key"
          value={search}
          change={(text) => navigate({ view: 'leases', search: text }, 'replace')}
        />
      )}
      <Report query={query}>
        {({ leases, leaseCount, matches, locks, lockCount, isComplete }) => (
          <>
            {!isComplete && (
              <p role="alert">
                Only some of the {counted(leaseCount, 'lease')} and their keys were examined, because there are too
                many. Locks and waiters may be missing, and a lock's holder may be wrong.
              </p>
            )}
            <Panel title="Locks and elections" note={truncationNote(locks.length, lockCount)}>
              <Table label="Locks" columns={lockColumns} rows={locks} empty="No locks found." />
            </Panel>
            <Panel title="Leases" note={[truncationNote(leases.length, matches), leaderNote(cluster, leases)]}>
              <Table label="Leases" columns={leaseColumns} rows={leases} empty="No leases found." />
            </Panel>
          </>
        )}
      </Report>
    </div>
  )
}

/** Says that a list was cut short. Returns false, which renders nothing, if it is complete. */
function truncationNote(shown: number, all: number): string | false {
  return shown < all && `Showing ${number(shown)} of ${number(all)}. Search to find others. `
}

/** If this member does not know the leases' remaining time, links to the leader's console, which does. */
function leaderNote(cluster: Cluster, leases: readonly Lease[]): JSX.Element | false {
  const leaderName = presentOf(cluster).leader
  const leader = cluster.members.find(({ name }) => name === leaderName)
  const lacksTimes = leases.some(({ remainingSeconds }) => remainingSeconds === undefined)
  if (leader === undefined || leader.name === cluster.self || !lacksTimes) return false

  return (
    <>
      <MemberLink member={leader} view="leases">
        {leader.name}'s console
      </MemberLink>{' '}
      shows the remaining time.
    </>
  )
}
