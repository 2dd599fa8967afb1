// Estimates how many columns of a terminal a text takes.

const wide =
  /^[\u1100-\u115F\u2E80-\u303E\u3041-\uA4CF\uAC00-\uD7A3\uF900-\uFAFF\uFE30-\uFE6F\uFF01-\uFF60\uFFE0-\uFFE6\u{20000}-\u{3FFFD}]/u
/** U+FE0F turns the symbol before it into an emoji. */
const emoji = /^\p{Emoji_Presentation}|\uFE0F/u
/** Combining marks without a base character, and format characters such as the zero-width space. */
const invisible = /^[\p{Mn}\p{Me}\p{Cf}]+$/u

/** Created on first use, because that takes some milliseconds. */
let segmenter: Intl.Segmenter | undefined

/** The text must have no control characters. */
export function displayWidth(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length

  segmenter ??= new Intl.Segmenter()
  let width = 0
  for (const { segment } of segmenter.segment(text)) {
    if (invisible.test(segment)) continue
    width += wide.test(segment) || emoji.test(segment) ? 2 : 1
  }
  return width
}
