import type { JSX } from 'preact'
import type { Seek } from '../session/slices.ts'
import { momentText } from './moment-text.ts'

/** Shows the progress of a simulation. The style sheet delays it, so that short ones show nothing. */
export function Progress({ seek }: { readonly seek: Seek | undefined }): JSX.Element | null {
  if (seek === undefined) return null
  const { record, from, to } = seek
  return (
    <label class="progress" role="status">
      Simulating up to {momentText(record, to)}
      <progress max={to - from} value={record.now - from} />
    </label>
  )
}
