// Keeps the console's unsaved edits and its unsaved new key, at the root of the page.

import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Base64 } from '../bytes.ts'
import type { Cluster } from '../cluster.ts'
import type { EditableText } from './value-text.ts'

/** Stands for the user while authentication is disabled. No real user has an empty name. */
const anonymous = ''

/** An edit in progress. */
export interface Draft {
  /** The value when the edit began, as text, with the function that converts edited text back to a value. */
  readonly original: EditableText
  /** The current content of the text area. */
  readonly text: string
  /** The key's revision when the edit began. Saving succeeds only if the key is still at this revision. */
  readonly baseRevision: string
}

interface NewKeyDraft {
  readonly name: string
  readonly value: string
}

/** Unsaved input. It outlives its editor, so that neither navigation nor an expired login discards it. */
export interface Drafts {
  /** The edit in progress for each key. */
  readonly edits: ReadonlyMap<Base64, Draft>
  /** The keys whose drafts differ from the value that was opened. */
  readonly unsaved: readonly Base64[]
  readonly newKey: NewKeyDraft | undefined
  /** Whether anything would be lost by leaving the page. */
  readonly hasInput: boolean
  readonly setEdit: (key: Base64, draft: Draft | undefined) => void
  readonly setNewKey: (draft: NewKeyDraft | undefined) => void
  readonly clear: () => void
}

/** `cluster` is undefined while the page waits for a login. */
export function useDrafts(cluster: Cluster | undefined): Drafts {
  const [edits, setEdits] = useState<ReadonlyMap<Base64, Draft>>(new Map())
  const [newKey, setNewKey] = useState<NewKeyDraft>()
  const unsaved = [...edits].filter(([, draft]) => draft.text !== draft.original.text).map(([key]) => key)
  const hasInput = unsaved.length > 0 || newKey !== undefined

  // The browser asks before it leaves a page with unsaved input.
  useEffect(() => {
    const warn = (event: Event): void => event.preventDefault()
    if (hasInput) addEventListener('beforeunload', warn)
    return () => removeEventListener('beforeunload', warn)
  }, [hasInput])

  const setEdit = (key: Base64, draft: Draft | undefined): void =>
    setEdits((before) => {
      const others = [...before].filter(([other]) => other !== key)
      return new Map(draft === undefined ? others : [...others, [key, draft]])
    })
  const clear = (): void => {
    setEdits(new Map())
    setNewKey(undefined)
  }

  // Drafts survive an expired login, during which `user` is undefined. But they are discarded if a different user then
  // logs in, because they contain values that the new user may not be allowed to read.
  const user = cluster === undefined ? undefined : (cluster.user ?? anonymous)
  const lastUser = useRef(user)
  useLayoutEffect(() => {
    if (user === undefined) return

    const isDifferentUser = user !== anonymous && user !== lastUser.current
    if (isDifferentUser) clear()
    lastUser.current = user
  }, [user])

  return { edits, unsaved, newKey, hasInput, setEdit, setNewKey, clear }
}
