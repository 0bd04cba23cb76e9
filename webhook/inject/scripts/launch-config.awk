# The program of launch-config.sh. It prints the template with a TOML value for each <VARIABLE> or <VARIABLE:TYPE>.
# Values may be passwords, so they reach it only through the environment, and its messages have only names.

function fail(why) { print "habitat.sh/config-from-env: " why >"/dev/stderr"; exit 1 }

# Linux starts no program with a longer variable.
function put(text) {
  if ((size += length(text)) > __MAX_BYTES__) fail("the values are too long")
  printf "%s", text
}

# Print a variable as a string. The Supervisor would silently ignore the whole configuration if it were not UTF-8, so
# this checks the byte ranges of RFC 3629, section 4. It uses no gsub, whose escapes differ among awks.
function quote(name,  value, end, i, char, byte, left, low, high) {
  value = ENVIRON[name] ""; end = length(value); put("\"")
  for (i = 1; i <= end; i++) {
    byte = code[char = substr(value, i, 1)]
    if (left) {
      if (byte < low || byte > high) break
      left--; low = 128; high = 191
    } else if (byte > 127) {
      left = 1 + (byte >= 224) + (byte >= 240)
      if (byte < 194 || byte > 244) break
      low = byte == 224 ? 160 : byte == 240 ? 144 : 128
      high = byte == 237 ? 159 : byte == 244 ? 143 : 191
    }
    put(byte < 32 || byte == 34 || byte == 92 || byte == 127 ? sprintf("\\u%04x", byte) : char)
  }
  # Refuse U+FFFD, too: runtimes write the environment as JSON, and Go's encoder replaces invalid bytes with that.
  if (left || index(value, "\357\277\275")) fail(name " is not UTF-8")
  put("\"")
}

# A boolean or a number has no quotes, so it must match the pattern of its type.
function fill(name, type) {
  if (!(name in ENVIRON)) fail(name " is not set")
  if (!type) return quote(name)
  if (ENVIRON[name] !~ "^(" form[type] ")$" || length(ENVIRON[name]) > __MAX_TYPED__) fail(name " is not a " type)
  put(ENVIRON[name] "")
}

BEGIN {
  # This sets form[TYPE] to the pattern of each type.
  __FORMS__
  for (n = 1; n < 256; n++) code[sprintf("%c", n)] = n
  size = length("__CONFIG__=")
  count = split(ENVIRON["__CONFIG__"], parts, /[<>]/)
  for (n = 1; n <= count; n++)
    if (n % 2) put(parts[n]); else { split(parts[n], entry, ":"); fill(entry[1], entry[2]) }
}
