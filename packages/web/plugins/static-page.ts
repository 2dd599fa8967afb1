/** Escapes text for HTML content, or for an attribute in double quotes. */
export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;')
}

/** A page without scripts at `path` in the playground's folder. `header` and `main` are HTML. */
export function staticPage(path: string, title: string, header: string, main: string): string {
  const root = '../'.repeat(path.split('/').length - 1)
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(title)} | Synod</title>
<link rel="icon" href="${root}icon.svg">
<link rel="stylesheet" href="${root}static-page.css">
<header><a href="${root}index.html">‹ Lessons</a>${header}</header>
<main>${main}</main>
</html>
`
}
