import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Api, KeyValue } from '../api.ts'
import { base64OfText, type Base64 } from '../bytes.ts'
import type { Draft } from './drafts.ts'
import { isJson } from './json-text.ts'
import { Value } from './value.tsx'
import { attempt, revisionOf, save, type Outcome } from './writes.ts'

interface EditorProps {
  readonly api: Api
  /** The key. */
  readonly name: Base64
  /** What is stored now. Undefined if the key was deleted. */
  readonly kv: KeyValue | undefined
  readonly draft: Draft
  readonly change: (draft: Draft) => void
  /** Called after saving, or without an outcome if the user discards the draft. */
  readonly finish: (outcome: Outcome | undefined) => Promise<void>
}

/**
 * The form in which the user edits a key's value. Saving succeeds only if the key is still at the revision that the
 * draft is based on. If another client changes it meanwhile, the user must choose whose value to keep.
 */
export function Editor({ api, name, kv, draft, change, finish }: EditorProps): JSX.Element {
  const { original, text, baseRevision } = draft
  const [problem, setProblem] = useState('')
  const [isBusy, setBusy] = useState(false)
  const textArea = useRef<HTMLTextAreaElement>(null)
  useLayoutEffect(() => textArea.current?.focus(), [])

  // The text area may show the value reformatted, for example with its JSON indented. `restore` undoes that.
  const value = base64OfText(original.restore(text))

  // If the store already has this very value, a newer revision is no conflict. It may be the user's own earlier save.
  const isStoredAlready = kv !== undefined && (kv.value ?? '') === value
  const hasConflict = revisionOf(kv) !== baseRevision && !isStoredAlready

  // Warn if the value was a JSON object or array, and the edit has made it invalid.
  const wasJson = /^\s*[[{]/.test(original.text) && isJson(original.text)
  const hasBrokenJson = wasJson && !isJson(text)

  const warning = hasBrokenJson ? 'This is no longer valid JSON.' : ''

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault()
    setBusy(true)
    setProblem('')

    const outcome = await attempt('saved', async () => save(api, name, value, baseRevision))
    if (outcome.revision !== undefined) return finish(outcome)

    setProblem(outcome.message)
    setBusy(false)
  }

  // Basing the draft on the other client's revision ends the conflict, so that the next save overwrites their value.
  const keepMine = (): void => {
    change({ ...draft, baseRevision: revisionOf(kv) })
    setProblem('')
  }

  return (
    <form class="editor" onSubmit={(event) => void submit(event)}>
      <textarea
        ref={textArea}
        aria-label="Value"
        spellcheck={false}
        readOnly={isBusy}
        rows={Math.min(24, Math.max(4, text.split('\n').length + 1))}
        value={text}
        onInput={(event) => change({ ...draft, text: event.currentTarget.value })}
      />
      {hasConflict && <Conflict kv={kv} discard={() => void finish(undefined)} keep={keepMine} />}
      <p role="alert">{problem === '' ? warning : problem}</p>
      <div class="actions">
        <button type="submit" class="plain main" disabled={isBusy || hasConflict || text === original.text}>
          {hasBrokenJson ? 'Save anyway' : 'Save'}
        </button>
        <button type="button" class="plain" onClick={() => void finish(undefined)}>
          Cancel
        </button>
      </div>
    </form>
  )
}

interface ConflictProps {
  readonly kv: KeyValue | undefined
  readonly discard: () => void
  readonly keep: () => void
}

function Conflict({ kv, discard, keep }: ConflictProps): JSX.Element {
  return (
    <div class="failure" role="alert">
      <p>
        {kv === undefined
          ? 'Another client has deleted this key.'
          : 'Another client has changed this value. It is now:'}
      </p>
      {kv !== undefined && <Value value={kv.value ?? ''} />}
      <div class="actions">
        <button type="button" class="plain" onClick={discard}>
          Discard my changes
        </button>
        <button type="button" class="plain" onClick={keep}>
          Keep my changes
        </button>
      </div>
    </div>
  )
}
