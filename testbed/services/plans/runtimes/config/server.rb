# Each request needs a temporary file. The socket cannot be created if it exists.
require "socket"
require "tempfile"

control = UNIXServer.new("/tmp/ruby.sock")
server = TCPServer.new(8080)
loop do
  client = server.accept
  begin
    nil until client.gets.to_s.strip.empty?
    body = Tempfile.create { |file| "ruby #{File.dirname(file.path)}" }
    client.write("HTTP/1.0 200 OK\r\n\r\n#{body}")
  rescue SystemCallError
    next
  ensure
    client.close
  end
end
