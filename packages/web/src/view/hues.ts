// The playground draws each value that a member proposes in a color of its own, so that the student can follow it.

/** The style sheet's color variables for values. `broken` is the red that also marks failures. */
export const hueNames = ['broken', 'hue-1', 'hue-2', 'hue-3', 'hue-4', 'hue-5', 'hue-6'] as const
type HueName = (typeof hueNames)[number]

/** In the lessons, members propose either the name of a color or a bit. */
const hues: ReadonlyMap<string, HueName> = new Map([
  ['red', 'broken'],
  ['blue', 'hue-1'],
  ['green', 'hue-3'],
  ['yellow', 'hue-6'],
  ['0', 'hue-5'],
  ['1', 'hue-2'],
])

/** The CSS color of a proposed value, which is the same in every part of a picture. */
export function hueOf(value: string): string {
  return `var(--${hueNameOf(value)})`
}

/** The name of a value's color variable. All values that `hues` does not list share one color. */
export function hueNameOf(value: string): HueName {
  return hues.get(value) ?? 'hue-4'
}
