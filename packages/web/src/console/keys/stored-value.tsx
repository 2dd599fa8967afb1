import type { JSX, Ref } from 'preact'
import { useMemo } from 'preact/hooks'
import type { KeyValue } from '../api.ts'
import { bytesOf } from '../bytes.ts'
import type { Cluster } from '../cluster.ts'
import { Confirm } from '../confirm.tsx'
import type { WritePermission } from '../entry-hooks.ts'
import { ExportValue } from './export-value.tsx'
import { editable, valueText, type EditableText } from './value-text.ts'
import { Value } from './value.tsx'

interface StoredValueProps {
  readonly kv: KeyValue
  readonly cluster: Cluster
  readonly permission: WritePermission
  readonly editButton: Ref<HTMLButtonElement>
  readonly edit: (original: EditableText) => void
  readonly remove: () => Promise<void>
}

/** A key's current value, with the buttons that act on it, and the reason for any that is missing. */
export function StoredValue({ kv, cluster, permission, editButton, edit, remove }: StoredValueProps): JSX.Element {
  const { value = '' } = kv
  const { mayWrite, isDeniedToUser } = permission

  // `text` is undefined for a binary value. `editableText` is also undefined if an edit would change its line endings.
  const text = useMemo(() => valueText(bytesOf(value)), [value])
  const editableText = useMemo(() => (text === undefined ? undefined : editable(text)), [text])
  const whyNotEditable =
    text === undefined
      ? 'A binary value cannot be edited here.'
      : 'This value has mixed line endings, which an edit here would change.'

  return (
    <>
      <Value value={value} />
      {!cluster.mayWrite && (
        <p class="summary">
          To change keys here, start {cluster.self} with <code>--console write</code>.
        </p>
      )}
      {isDeniedToUser && <p class="summary">You may read this key, but not change it.</p>}
      {mayWrite && editableText === undefined && (
        <p class="summary">
          {whyNotEditable} Use <code>synod put</code>.
        </p>
      )}
      <div class="actions">
        {mayWrite && editableText !== undefined && (
          <button type="button" class="plain" ref={editButton} onClick={() => edit(editableText)}>
            Edit
          </button>
        )}
        {mayWrite && (
          <Confirm key={kv.mod_revision} label="Delete" confirmLabel="Delete this key" action={remove}>
            <p class="summary">This deletes the key with the value above.</p>
          </Confirm>
        )}
        <ExportValue kv={kv} />
      </div>
    </>
  )
}
