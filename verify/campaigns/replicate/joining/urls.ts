/** The peer URL of the member with this name. */
export function urlOf(name: string): string {
  return `http://${name}:7000`
}

/** The peer URL that a copy has for this name in its settings. Nothing else is configured with it. */
export function stagingUrlOf(name: string): string {
  return urlOf(`${name}.staging`)
}

export function nameAt(url: string): string {
  return new URL(url).hostname
}
