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
  // The key is read again whenever the store changes. `data` is undefined until the first response, and `kv` is also
  // undefined if the key does not exist.
  const version = storeVersion(cluster)
  const { data, error, refresh } = useQuery(async () => api.range({ key: name }), { name, version })
  const kv = data?.kvs?.[0]

  // The newest version seen, from which a deleted key can be restored.
  const [lastSeen, setLastSeen] = useState(kv)
  useLayoutEffect(() => setLastSeen((before) => kv ?? before), [kv])
  const newest = kv ?? lastSeen

  const permission = useQuery(async () => mayChange(api, cluster.user, name), { name, version: cluster.user ?? '' })
  // If the permission cannot be read, the user may try. The member checks it in any case.
  const mayWrite = cluster.mayWrite && (permission.data ?? permission.error !== undefined)

  const [outcome, setOutcome] = useState<Outcome>()
  const finish = async (result: Outcome | undefined): Promise<void> => {
    // Otherwise the old value would appear under "Saved".
    if (result !== undefined) await refresh()
    drafts.setEdit(name, undefined)
    setOutcome(result)
  }

  const draft = drafts.edits.get(name)
  const editButton = useFocusAfter(draft !== undefined)
  const edit = (form: EditableText): void => {
    setOutcome(undefined)
    drafts.setEdit(name, { form, text: form.text, base: revisionOf(kv) })
  }
  const editableValue = useMemo(() => editableTextOf(kv?.value ?? ''), [kv?.value])

  const restore = async ({ value = '' }: KeyValue): Promise<void> =>
    finish(await attempt('restored', async () => save(api, name, value, revisionOf(kv))))
  const erase = async (): Promise<void> =>
    finish(await attempt('deleted', async () => remove(api, name, revisionOf(kv))))

  return (
    <>
      <h2 class="key-name">{shownKey(bytesOf(name))}</h2>
      <p class="summary" role="status">
        {outcome !== undefined && <b class={outcome.isDone ? 'good' : 'bad'}>{outcome.message} </b>}
        {error !== undefined && <span class="bad">The key cannot be read: {error.message}. </span>}
        {kv === undefined ? data !== undefined && 'This key does not exist.' : <Facts api={api} kv={kv} />}
      </p>
      {draft !== undefined && data !== undefined && (
        <Editor
          api={api}
          kv={kv}
          name={name}
          draft={draft}
          change={(next) => drafts.setEdit(name, next)}
          finish={finish}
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
              <button type="button" class="plain" ref={editButton} onClick={() => edit(editableValue)}>
                Edit
              </button>
            )}
            {mayWrite && <Confirm label="Delete" confirmLabel="Delete this key" action={erase} />}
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

/** Focuses a button when the editor, which had the focus, closes. */
function useFocusAfter(isEditing: boolean): { current: HTMLButtonElement | null } {
  const button = useRef<HTMLButtonElement>(null)
  const wasEditing = useRef(false)
  useLayoutEffect(() => {
    if (wasEditing.current && !isEditing) button.current?.focus()
    wasEditing.current = isEditing
  }, [isEditing])
  return button
}

/** A key's version, revision and size, and its lease with the time that is left. */
function Facts({ api, kv }: { readonly api: Api; readonly kv: KeyValue }): JSX.Element {
  const { lease } = kv
  const read = async (): Promise<number | undefined> => (lease === undefined ? undefined : api.timeLeft(lease))
  const { data: secondsLeft, error } = useQuery(read, { name: lease ?? '', intervalMs: 5000 })
  // The API gives a lease ID as a signed decimal number. The command line shows it unsigned, in hexadecimal.
  const id = BigInt.asUintN(64, BigInt(lease ?? 0)).toString(16)

  return (
    <>
      Version {number(kv.version)}, revision {number(kv.mod_revision)}, {size(atob(kv.value ?? '').length)}
      {lease !== undefined && `, lease ${id.padStart(16, '0')}`}
      {secondsLeft !== undefined &&
        secondsLeft >= 0 &&
        error === undefined &&
        ` with ${duration(1000 * secondsLeft)} left`}
    </>
  )
}

interface FindDeletedProps {
  readonly api: Api
  readonly name: Base64
  readonly found: (kv: KeyValue) => void
}

/** The API cannot tell when a key was deleted, so the user gives the revision, for example from the audit log. */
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
