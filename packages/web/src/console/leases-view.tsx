import type { JSX } from 'preact'
import { bytesOf, shownKey, type Base64 } from './bytes.ts'
import { counted, duration, number } from './format.ts'
import { presentOf } from './health.ts'
import { navigate } from './navigation.ts'
import { KeyLink, MemberLink, Panel, Report, SearchField, Table, Unknown } from './parts.tsx'
import type { Column, ViewProps } from './parts.tsx'
import { hrefOf } from './route.ts'
import { useQuery } from './use-query.ts'

interface Lease {
  /** In hexadecimal. */
  readonly id: string
  readonly ttlSeconds: number
  /** Only the leader knows it. */
  readonly remainingSeconds?: number
  readonly keyCount: number
  /** The first few. */
  readonly keys: readonly Base64[]
}

/** A lock or an election: the keys under `name/` that have leases. The oldest holds it, and the others wait. */
interface Lock {
  readonly name: Base64
  readonly holder: { readonly key: Base64; readonly lease: string; readonly value: Base64; readonly revision: number }
  readonly waiting: number
}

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
  const read = async (): Promise<Leases> => api.ask(`leases?${new URLSearchParams({ search })}`, {})
  const query = useQuery(read, { name: search, intervalMs: 2000, delayMs: search === '' ? 0 : 200 })

  const leader = cluster.members.find(({ name }) => name === presentOf(cluster).leader)
  // Both notes are false if there is nothing to say, which renders nothing.
  const truncationNote = (shown: number, all: number): string | false =>
    shown < all && `Showing ${number(shown)} of ${number(all)}. Search to find others. `
  const leaderNote = (leases: readonly Lease[]): JSX.Element | false =>
    leader !== undefined &&
    leader.name !== cluster.self &&
    leases.some(({ remainingSeconds }) => remainingSeconds === undefined) && (
      <>
        <MemberLink member={leader} view="leases">
          {leader.name}'s console
        </MemberLink>{' '}
        shows the remaining time.
      </>
    )

  return (
    <div class="stack">
      {query.error?.status !== 403 && (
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
            <Panel title="Leases" note={[truncationNote(leases.length, matches), leaderNote(leases)]}>
              <Table label="Leases" columns={leaseColumns} rows={leases} empty="No leases found." />
            </Panel>
          </>
        )}
      </Report>
    </div>
  )
}
