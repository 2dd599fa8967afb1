import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Api, KeyValue } from '../api.ts'
import type { Cluster } from '../cluster.ts'
import { bytesOf, type Base64 } from '../bytes.ts'
import { shownKey } from '../key-text.ts'
import type { Drafts } from './drafts.ts'
import { Editor } from './editor.tsx'
import { useLastSeen, useStoredKey, useWritePermission } from '../entry-hooks.ts'
import { FindDeleted } from './find-deleted.tsx'
import { History } from './history.tsx'
import { KeyFacts } from './key-facts.tsx'
import { StoredValue } from './stored-value.tsx'
import type { EditableText } from './value-text.ts'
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
  const { kv, isLoaded, error, refresh } = useStoredKey(api, cluster, name)
  // A deleted key still has a history. It begins at the last version that this pane has seen, or that the user has
  // found with `FindDeleted`.
  const [newest, setLastSeen] = useLastSeen(kv)
  const permission = useWritePermission(api, cluster, name)

  const [outcome, setOutcome] = useOutcome(error === undefined ? revisionOf(kv) : undefined)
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

  // Each write succeeds only if the key is still at the revision on the screen. `attempt` words the outcome for the user.
  const restore = async ({ value = '' }: KeyValue): Promise<void> => {
    const result = await attempt('restored', async () => save(api, name, value, revisionOf(kv)))
    await finishChange(result)
  }
  const deleteKey = async (): Promise<void> => {
    const result = await attempt('deleted', async () => remove(api, name, revisionOf(kv)))
    await finishChange(result)
  }

  return (
    <>
      <h2 class="key-name" translate={false}>
        {shownKey(bytesOf(name))}
      </h2>
      <p class="summary" role="status">
        {outcome !== undefined && <b class={outcome.revision === undefined ? 'bad' : 'good'}>{outcome.message} </b>}
        {error !== undefined && <span class="bad">The key cannot be read: {error.message}. </span>}
        {isLoaded && kv === undefined && 'This key does not exist.'}
        {kv !== undefined && <KeyFacts api={api} kv={kv} />}
      </p>
      {draft !== undefined && isLoaded && (
        <Editor
          api={api}
          kv={kv}
          name={name}
          draft={draft}
          change={(next) => drafts.setEdit(name, next)}
          finish={finishChange}
        />
      )}
      {draft !== undefined && error?.isForbidden === true && (
        <button type="button" class="plain" onClick={() => void finishChange(undefined)}>
          Discard my changes
        </button>
      )}
      {draft === undefined && kv !== undefined && (
        <StoredValue
          kv={kv}
          cluster={cluster}
          permission={permission}
          editButton={editButton}
          edit={startEditing}
          remove={deleteKey}
        />
      )}
      {draft === undefined && isLoaded && newest !== undefined && (
        <History api={api} newest={newest} current={kv} restore={permission.mayWrite ? restore : undefined} />
      )}
      {isLoaded && newest === undefined && <FindDeleted api={api} name={name} found={setLastSeen} />}
    </>
  )
}

/**
 * The outcome of the user's last change. A success is forgotten once the key is at another revision than it left.
 * `storedRevision` is undefined while the key cannot be read.
 */
function useOutcome(
  storedRevision: string | undefined,
): readonly [Outcome | undefined, (outcome: Outcome | undefined) => void] {
  const [outcome, setOutcome] = useState<Outcome>()
  useLayoutEffect(() => {
    const written = outcome?.revision
    if (written !== undefined && storedRevision !== undefined && written !== storedRevision) setOutcome(undefined)
  }, [outcome, storedRevision])
  return [outcome, setOutcome]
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
