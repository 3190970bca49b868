import "./code.css";

const colouredSizeMax = 200_000;
const string = String.raw`"(?:[^"\\\n]|\\.)*"`;
const number = String.raw`(?<number>(?<![\w.])-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)`;
const keywords =
  "syntax|edition|package|import|public|option|message|enum|oneof|map|repeated|optional|required|reserved|extend";

/** The names of the groups are the classes of the tokens. A string may be cut off by a preview. */
const languages = {
  json: String.raw`(?<key>${string}(?=\s*:))|(?<string>${string}?)|${number}|(?<word>\b(?:true|false|null)\b)`,
  protobuf: String.raw`(?<comment>//.*)|(?<string>${string})|${number}|(?<key>\b(?:${keywords})\b)`,
};

/** Coloured JSON or Protobuf, for a `pre` or other element of the caller. Every token stays text. */
export function Code({ text, language = "json" }: { text: string; language?: keyof typeof languages }) {
  if (text.length > colouredSizeMax) return <>{text}</>;
  const parts = [];
  let end = 0;
  for (const { 0: token, index, groups = {} } of text.matchAll(new RegExp(languages[language], "g"))) {
    const kind = Object.keys(groups).find((name) => groups[name]);
    parts.push(text.slice(end, index), <span class={`code-${kind}`}>{token}</span>);
    end = index + token.length;
  }
  return <>{[...parts, text.slice(end)]}</>;
}
