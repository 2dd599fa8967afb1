/** The peer URL of the member with this name. */
export function urlOf(name: string): string {
  return `http://${name}:7000`
}

export function nameAt(url: string): string {
  return new URL(url).hostname
}
