/** The CSS variables that color proposed values. `broken` is the red that also marks failures. */
export const hueNames = ['broken', 'hue-1', 'hue-2', 'hue-3', 'hue-4', 'hue-5', 'hue-6'] as const
type HueName = (typeof hueNames)[number]

/** The values that lessons propose are the names of colors, or bits. All other values share `hue-4`. */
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

export function hueNameOf(value: string): HueName {
  return hues.get(value) ?? 'hue-4'
}
