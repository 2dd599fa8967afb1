import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Api, KeyValue } from '../api.ts'
import { Confirm } from '../confirm.tsx'
import { Difference } from './difference.tsx'
import { number } from '../format.ts'
import { useQuery } from '../use-query.ts'
import { versionsOf } from './versions.ts'

/** How many versions are shown at first, and added by each "Show older versions". */
const pageVersions = 5

interface HistoryProps {
  readonly api: Api
  /** Where the history begins: the same as `current`, or the last known version of a deleted key. */
  readonly newest: KeyValue
  /** Undefined if the key has been deleted. */
  readonly current: KeyValue | undefined
  /** Undefined if the user may not write. */
  readonly restore: ((old: KeyValue) => Promise<void>) | undefined
}

/** A key's versions, each with its difference from the one before. */
export function History({ api, newest, current, restore }: HistoryProps): JSX.Element | null {
  const [shownCount, setShownCount] = useState(pageVersions)
  // Each version is shown as a diff from the one before it, so one more is read than is shown.
  const { data, error } = useQuery(async () => versionsOf(api, newest, shownCount + 1), {
    // The query starts over if the key is deleted and created again.
    name: newest.create_revision,
    // The query is repeated whenever this text changes: after a write, or when the user asks for older versions.
    version: `${newest.mod_revision} ${shownCount}`,
  })
  // A key that has been written only once has no history to show.
  if (current?.version === '1') return null

  const { versions = [], isCompacted = false } = data ?? {}
  // Suppose that versions 9 to 4 were read. Then 9 to 5 are shown, and 4 is only the base of the last diff. But if the
  // history ends with the oldest version that was read, because it is version 1 or the older ones were compacted, that
  // version is shown too.
  const hasMore = versions.length > 1 && !isCompacted && versions.at(-1)?.version !== '1'
  const shownVersions = hasMore ? versions.slice(0, -1) : versions

  return (
    <section class="versions">
      <h3>History</h3>
      {error !== undefined && <p role="alert">The history cannot be read: {error.message}.</p>}
      <ol>
        {shownVersions.map((kv, i) => (
          <li key={kv.mod_revision}>
            <div class="version">
              <span>
                <b>Version {number(kv.version)}</b>, revision {number(kv.mod_revision)}
                {kv.mod_revision === current?.mod_revision && ' (current)'}
              </span>
              {restore !== undefined && (current === undefined || kv.value !== current.value) && (
                <RestoreButton key={current?.mod_revision} old={kv} current={current} restore={restore} />
              )}
            </div>
            <Difference before={versions[i + 1]?.value ?? ''} after={kv.value ?? ''} />
          </li>
        ))}
      </ol>
      {isCompacted && <p class="summary">Older versions have been compacted.</p>}
      {hasMore && (
        <button type="button" class="plain" onClick={() => setShownCount(shownCount + pageVersions)}>
          Show older versions
        </button>
      )}
    </section>
  )
}

interface RestoreProps {
  readonly old: KeyValue
  /** Undefined if the key has been deleted. */
  readonly current: KeyValue | undefined
  readonly restore: (old: KeyValue) => Promise<void>
}

/** Restores an old version, after showing what would change and asking for confirmation. */
function RestoreButton({ old, current, restore }: RestoreProps): JSX.Element {
  return (
    <Confirm label="Restore" confirmLabel="Restore this value" action={async () => restore(old)}>
      <p class="summary">
        {current === undefined ? 'This creates the key again, without a lease:' : 'This changes the current value:'}
      </p>
      <Difference before={current?.value ?? ''} after={old.value ?? ''} />
    </Confirm>
  )
}
