import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { matches, type Picture, type PictureProps } from '../pictures/picture.ts'
import { Banners } from './banners.tsx'

/** The inherited props are passed on to the picture. They include the run (`record`) and the moment to draw (`at`). */
interface StageProps extends Omit<PictureProps, 'width' | 'height' | 'isPhone' | 'part'> {
  readonly picture: Picture
  /** A student can switch off rules of the protocol. These were already off when the run was opened. */
  readonly omitted: readonly string[]
  /** The parts of the picture to highlight, such as `member a`. Each new array scrolls them into view. */
  readonly focus: readonly string[]
}

/** The frame's padding, which the picture cannot use: 8 pixels on each side (`.picture` in playground.css). */
const frameInset = 16

/**
 * The frame around the picture of a protocol. It measures the space that the picture may use, and keeps the highlighted
 * parts in view. Above the picture, banners report a rule that is off and a violated invariant.
 *
 * A browser's translation leaves the picture alone, because its labels consist mostly of names, and are placed by their
 * English lengths. A legend without names can allow translation again.
 */
export function Stage({ picture: Drawing, omitted, focus, ...pictureProps }: StageProps): JSX.Element {
  const { record, at } = pictureProps
  const frameRef = useRef<HTMLDivElement>(null)
  const [size, setSize] = useState({ width: 0, height: 0, isPhone: false })

  // A picture lays itself out for the size of its frame.
  useLayoutEffect(() => {
    const frame = frameRef.current
    if (frame === null) return undefined

    const measure = (): void =>
      setSize({
        width: frame.clientWidth - frameInset,
        height: frame.clientHeight - frameInset,
        // The style sheets switch to their narrow layout at this width.
        isPhone: matchMedia('(max-width: 760px)').matches,
      })
    const observer = new ResizeObserver(measure)
    observer.observe(frame)
    measure()
    return () => observer.disconnect()
  }, [])

  useLayoutEffect(() => {
    const frame = frameRef.current
    if (frame === null || focus.length === 0) return

    scrollToHighlights(frame)

    // When a lesson compares two runs, both stages are inside an outer frame, which scrolls too.
    const comparison = frame.closest('.comparison')
    if (comparison !== null) scrollToHighlights(comparison)
  }, [focus, size])

  // The picture calls `part` with the names of each thing that it draws, as in `part('member', 'a')`. The result is the
  // CSS class `lit` if that thing is to be highlighted.
  const part = (...names: readonly string[]): string => (focus.some((each) => matches(each, names)) ? 'lit' : '')

  return (
    <div class="stage">
      <Banners record={record} at={at} omitted={omitted} />
      <div
        ref={frameRef}
        class="picture"
        role="group"
        aria-label={record.lens.title}
        tabIndex={0}
        translate={false}
        style={{ '--height': `${size.height}px` }}
      >
        {size.width > 0 && <Drawing {...pictureProps} {...size} part={part} />}
      </div>
    </div>
  )
}

/** The space to keep between a highlight and the edge of its frame, in pixels. */
const highlightMargin = 8

/**
 * On a small screen, a picture is taller than its frame. This scrolls down just far enough to show the highlighted
 * parts. If they do not quite fit, they are centered.
 */
function scrollToHighlights(frame: Element): void {
  frame.scrollTop = 0
  const visible = frame.getBoundingClientRect()
  const boxes = Array.from(frame.querySelectorAll('.lit'), (highlight) => highlight.getBoundingClientRect())

  // Scrolling by `needed` reveals the lowest highlight. Scrolling by more than `allowed` hides the highest one.
  const needed = Math.max(...boxes.map(({ bottom }) => bottom)) + highlightMargin - visible.bottom
  const allowed = Math.min(...boxes.map(({ top }) => top)) - highlightMargin - visible.top
  if (needed <= 0) return

  frame.scrollTop = needed <= allowed ? needed : (needed + allowed) / 2
}
