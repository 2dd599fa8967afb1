import type { JSX } from 'preact'
import { Known } from '../view/known.tsx'
import { Ring } from '../view/ring.tsx'
import type { PictureProps } from './picture.ts'

/** The playground's picture for a protocol without its own: the members in a ring, beside a table of their state. */
export function Picture(props: PictureProps): JSX.Element {
  return (
    <div class="beside-ring">
      <Ring {...props} />
      <Known {...props} />
    </div>
  )
}
