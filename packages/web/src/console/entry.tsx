import type { JSX } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { storeVersion, type Api, type Cluster, type KeyValue } from './api.ts'
import { bytesOf, shownKey, type Base64 } from './bytes.ts'
import { Confirm } from './confirm.tsx'
import type { Drafts } from './drafts.ts'
import { Editor } from './editor.tsx'
import { ExportValue } from './export-value.tsx'
import { duration, number, size } from './format.ts'
import { History } from './history.tsx'
import { mayChange } from './permissions.ts'
import { useQuery } from './use-query.ts'
import { editable, valueText, type EditableText } from './value-text.ts'
import { Value } from './value.tsx'
import { attempt, remove, revisionOf, save, type Outcome } from './writes.ts'

interface EntryProps {
  readonly api: Api
  readonly cluster: Cluster
  readonly drafts: Drafts
  /** The key. */
  readonly name: Base64
}

/**
 * The detail pane of the Keys tab. It shows one key's value, which the user may be allowed to change, and its history.
 */
export function Entry({ api, cluster, drafts, name }: EntryProps): JSX.Element {
  // `useQuery` runs its request again whenever `version` changes. That option has nothing to do with a key's version.
  // Here it changes with every change of the store. `data` is undefined until the first response.
  const version = storeVersion(cluster)
  const { data, error, refresh } = useQuery(async () => api.range({ key: name }), { name, version })
  // The key with its value. Undefined if the key does not exist, or has not been read yet.
  const kv = data?.kvs?.[0]

  // A deleted key has no `kv`. Its history is then shown from the last `kv` that this pane has seen, or that the user
  // has found with `FindDeleted`.
  const [lastSeen, setLastSeen] = useState(kv)
  useLayoutEffect(() => setLastSeen((before) => kv ?? before), [kv])
  const newest = kv ?? lastSeen

  // The user's permission for this key is read again only when another user logs in.
  const permission = useQuery(async () => mayChange(api, cluster.user, name), { name, version: cluster.user ?? '' })
  // While the permission is loading, the pane offers no changes. If it cannot be read, the user may try to write,
  // because the member checks the permission in any case.
  const mayTryWithoutPermission = permission.error !== undefined
  const mayWrite = cluster.mayWrite && (permission.data ?? mayTryWithoutPermission)

  const [outcome, setOutcome] = useState<Outcome>()
  const finishChange = async (result: Outcome | undefined): Promise<void> => {
    // `result` is undefined if the user has cancelled. After a write, read the key first, or the message "Saved" would
    // appear above the old value.
    if (result !== undefined) await refresh()
    drafts.setEdit(name, undefined)
    setOutcome(result)
  }

  // A draft is an unsaved edit. While the key has one, the editor takes the place of the value and its history.
  const draft = drafts.edits.get(name)
  const editButton = useFocusAfterEditing(draft !== undefined)
  const startEditing = (original: EditableText): void => {
    setOutcome(undefined)
    drafts.setEdit(name, { original, text: original.text, baseRevision: revisionOf(kv) })
  }
  const editableValue = useMemo(() => editableTextOf(kv?.value ?? ''), [kv?.value])

  const restore = async ({ value = '' }: KeyValue): Promise<void> =>
    finishChange(await attempt('restored', async () => save(api, name, value, revisionOf(kv))))
  const deleteKey = async (): Promise<void> =>
    finishChange(await attempt('deleted', async () => remove(api, name, revisionOf(kv))))

  return (
    <>
      <h2 class="key-name">{shownKey(bytesOf(name))}</h2>
      <p class="summary" role="status">
        {outcome !== undefined && <b class={outcome.isDone ? 'good' : 'bad'}>{outcome.message} </b>}
        {error !== undefined && <span class="bad">The key cannot be read: {error.message}. </span>}
        {kv === undefined ? data !== undefined && 'This key does not exist.' : <KeyFacts api={api} kv={kv} />}
      </p>
      {draft !== undefined && data !== undefined && (
        <Editor
          api={api}
          kv={kv}
          name={name}
          draft={draft}
          change={(next) => drafts.setEdit(name, next)}
          finish={finishChange}
        />
      )}
      {draft === undefined && kv !== undefined && (
        <>
          <Value value={kv.value ?? ''} />
          {cluster.mayWrite && permission.data === false && (
            <p class="summary">You may read this key, but not change it.</p>
          )}
          <div class="actions">
            {mayWrite && editableValue !== undefined && (
              <button type="button" class="plain" ref={editButton} onClick={() => startEditing(editableValue)}>
                Edit
              </button>
            )}
            {mayWrite && <Confirm label="Delete" confirmLabel="Delete this key" action={deleteKey} />}
            <ExportValue kv={kv} />
          </div>
        </>
      )}
      {draft === undefined && newest !== undefined && (
        <History api={api} newest={newest} current={kv} restore={mayWrite ? restore : undefined} />
      )}
      {data !== undefined && newest === undefined && <FindDeleted api={api} name={name} found={setLastSeen} />}
    </>
  )
}

/** Undefined if the value cannot be edited as text. */
function editableTextOf(value: Base64): EditableText | undefined {
  const text = valueText(bytesOf(value))
  return text === undefined ? undefined : editable(text)
}

/** Returns a ref for the button that gets the focus when the editor closes, since the editor had the focus. */
function useFocusAfterEditing(isEditing: boolean): { current: HTMLButtonElement | null } {
  const button = useRef<HTMLButtonElement>(null)
  const wasEditing = useRef(false)
  useLayoutEffect(() => {
    if (wasEditing.current && !isEditing) button.current?.focus()
    wasEditing.current = isEditing
  }, [isEditing])
  return button
}

/** A key's version, revision and size, and its lease with the time that is left. */
function KeyFacts({ api, kv }: { readonly api: Api; readonly kv: KeyValue }): JSX.Element {
  const { lease } = kv
  const read = async (): Promise<number | undefined> => (lease === undefined ? undefined : api.timeLeft(lease))
  const { data: secondsLeft, error } = useQuery(read, { name: lease ?? '', intervalMs: 5000 })
  // An expired lease has -1 seconds left.
  const showsTimeLeft = secondsLeft !== undefined && secondsLeft >= 0 && error === undefined
  const valueBytes = atob(kv.value ?? '').length

  return (
    <>
      Version {number(kv.version)}, revision {number(kv.mod_revision)}, {size(valueBytes)}
      {lease !== undefined && `, lease ${leaseIdText(lease)}`}
      {showsTimeLeft && ` with ${duration(1000 * secondsLeft)} left`}
    </>
  )
}

/**
 * The API gives a lease ID as a signed decimal number. This shows it like the command line: unsigned, in hexadecimal.
 */
function leaseIdText(lease: string): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16).padStart(16, '0')
}

interface FindDeletedProps {
  readonly api: Api
  readonly name: Base64
  readonly found: (kv: KeyValue) => void
}

/**
 * A form that finds the history of a deleted key. The API cannot tell when a key was deleted, so the user must enter a
 * revision at which it existed, for example from the audit log.
 */
function FindDeleted({ api, name, found }: FindDeletedProps): JSX.Element {
  const [revision, setRevision] = useState('')
  const [problem, setProblem] = useState('')

  const submit = (event: Event): void => {
    event.preventDefault()
    api.range({ key: name, revision }).then(
      ({ kvs: [kv] = [] }) => (kv === undefined ? setProblem('The key did not exist at that revision.') : found(kv)),
      (error: Error) => setProblem(`That revision cannot be read: ${error.message}.`),
    )
  }

  return (
    <form class="editor" onSubmit={submit}>
      <label>
        If it was deleted, enter a revision at which it existed
        <input
          type="number"
          min={1}
          required
          value={revision}
          onInput={(event) => setRevision(event.currentTarget.value)}
        />
      </label>
      <p role="alert">{problem}</p>
      <div class="actions">
        <button type="submit" class="plain">
          Show history
        </button>
      </div>
    </form>
  )
}
