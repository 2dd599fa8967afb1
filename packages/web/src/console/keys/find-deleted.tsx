import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Api, KeyValue } from '../api.ts'
import type { Base64 } from '../bytes.ts'

interface FindDeletedProps {
  readonly api: Api
  readonly name: Base64
  readonly found: (kv: KeyValue) => void
}

/**
 * A form that finds the history of a deleted key. The API cannot tell when a key was deleted, so the user must enter a
 * revision at which it existed, for example from the audit log.
 */
export function FindDeleted({ api, name, found }: FindDeletedProps): JSX.Element {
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
