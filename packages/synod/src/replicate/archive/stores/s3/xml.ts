/**
 * Reads S3's XML responses. Their elements do not nest within others of the same name, and have no CDATA sections, so
 * no general parser is needed.
 *
 * @module
 */

const namedEntities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** Returns the XML inside each complete element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  const element = new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs')
  return Array.from(xml.matchAll(element), ([, contents = '']) => contents)
}

/** Returns the text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  const [contents] = elementsOf(xml, name)
  return contents?.replaceAll(/&(#x[\da-fA-F]{1,5}|#\d{1,6}|[a-z]+);/g, (entity, code: string) => {
    if (!code.startsWith('#')) return namedEntities[code] ?? entity
    return String.fromCodePoint(Number(code.replace('#', '0')))
  })
}
