import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Api } from '../api.ts'
import { base64OfText, type Base64 } from '../bytes.ts'
import { typedKey } from '../key-text.ts'
import type { Drafts } from './drafts.ts'
import { attempt, save } from './writes.ts'

interface NewKeyProps {
  readonly api: Api
  readonly drafts: Drafts
  /** The listed prefix, with which the new key probably begins. */
  readonly prefix: string
  /** `created` is undefined if the user has cancelled. */
  readonly close: (created: Base64 | undefined) => void
}

/** The form that creates a key. It never overwrites an existing one. */
export function NewKey({ api, drafts, prefix, close }: NewKeyProps): JSX.Element {
  // The input is kept in `drafts`, outside this component, so that it survives a visit to another tab.
  const { name, value } = drafts.newKey ?? { name: prefix, value: '' }
  const [problem, setProblem] = useState('')
  const [isBusy, setBusy] = useState(false)
  const nameInput = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => nameInput.current?.focus(), [])

  const finish = (created: Base64 | undefined): void => {
    drafts.setNewKey(undefined)
    close(created)
  }

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault()
    setBusy(true)
    setProblem('')

    const key = typedKey(name)
    // `save` writes only if the key is at the given revision. A key that does not exist has revision 0.
    const write = async (): Promise<string | undefined> => save(api, key, base64OfText(value), '0')
    // `attempt` words the outcome for the user, as in "Not saved: …". It gives this reason if the revision differs.
    const conflictReason = 'a key with this name already exists'
    const { revision, message } = await attempt('saved', write, conflictReason)
    if (revision !== undefined) return finish(key)

    setProblem(message)
    setBusy(false)
  }

  return (
    <form class="editor" onSubmit={(event) => void submit(event)}>
      <label>
        Key
        <input
          ref={nameInput}
          value={name}
          spellcheck={false}
          autocapitalize="off"
          autocomplete="off"
          onInput={(event) => drafts.setNewKey({ name: event.currentTarget.value, value })}
        />
      </label>
      <label>
        Value
        <textarea
          rows={6}
          spellcheck={false}
          value={value}
          onInput={(event) => drafts.setNewKey({ name, value: event.currentTarget.value })}
        />
      </label>
      <p role="alert">{problem}</p>
      <div class="actions">
        <button type="submit" class="plain main" disabled={isBusy || name === ''}>
          Create
        </button>
        <button type="button" class="plain" onClick={() => finish(undefined)}>
          Cancel
        </button>
      </div>
    </form>
  )
}
